# shellcheck shell=bash
# Runs FMP against fakepve, and compares each request with Proxmox's published schema. Prints the calls, and what answered them.
#
# fakepve brings the newest schema. FMP_PVE_SCHEMAS can name those of other releases, separated by colons: files
# api-viewer/apidata.js from Proxmox's repository pve-docs.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"
. scripts/lib/prerequisites.sh
. scripts/lib/python.sh

need_python_packages 'fakepve[crypto]==0.5.0'
need_programs ip:iproute2 openssl:openssl unshare:util-linux
export FMP_PYTHON=$python/bin/python
FMP_PVE_REPORT=$(realpath "$target")/proxmox-calls.tsv
export FMP_PVE_REPORT
: >"$FMP_PVE_REPORT"

cargo test --locked --test fakepve --no-run
# No guest boots, so FMP's attempts to reach one have to end in an empty network.
unshare --net sh -c 'ip link set lo up && exec cargo test --offline --test fakepve -- "$@"' - "$@"

awk -F '\t' '
    { sent[$1]++ }
    $2 == 200 && $3 == "state" { answered[$1] = "fakepve" }
    $2 == 200 && $3 == "schema" { answered[$1] = "none: fakepve gives an example from the schema" }
    END { for (call in sent) printf "%5d %-62s %s\n", sent[call], call, call in answered ? answered[call] : "none: fakepve refuses it" }
' "$FMP_PVE_REPORT" | sort --key 3
! grep --invert-match 'conforms$' "$FMP_PVE_REPORT" || die "these requests differ from Proxmox's schema"
say "all $(wc -l <"$FMP_PVE_REPORT") requests conform to the newest schema${FMP_PVE_SCHEMAS:+ and to $FMP_PVE_SCHEMAS}"
