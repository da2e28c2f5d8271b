# Starts a new etcd whose only member has the data of this host's member: `MEMBER PEER_URL UNIT DATA`. The other members are gone.
#
# etcd's flag `--force-new-cluster` does the same in place, but can damage a member that lost its power
# (https://github.com/etcd-io/etcd/pull/22688). The new etcd gets much higher revisions, and all older ones count as compacted. So
# clients that saw lost changes read everything again.

member=$1
peer_url=$2
unit=$3
data=.$4
# The data of the etcd that ended. It stays here.
before=$data/.before
restored=$data/.restored

lock
if [ "$(cat "$before/command" 2>/dev/null)" != "$command" ] || [ ! -d "$data/member" ]; then
    # If an earlier attempt was interrupted between its two renames, only the restored data is complete. Without the data of the
    # etcd that ended beside it, the restored data may be incomplete or very old.
    [ -d "$data/member" ] || { [ -d "$restored/member" ] && [ -d "$before/member" ]; } ||
        stale "$data/member" "a member's data" absent
    case $(etcdctl --dial-timeout=2s --command-timeout=5s -w json endpoint status 2>/dev/null) in
        *'"leader":'[1-9]*) stale etcd "no leader" "a leader" ;;
    esac
    [ ! -d "$data/member" ] || room $(($(stat -c %s "$data/member/snap/db") + 67108864)) "$data/member"
    etcdutl=$(sed -n 's/^program //p' ./var/lib/fmp/ledger/artifact%2Fetcdutl 2>/dev/null | tail -n 1)
    [ -f ".$etcdutl" ] || stale etcdutl "etcd's program for snapshots" absent
    [ -s ./var/lib/fmp/cluster-id ] || stale /var/lib/fmp/cluster-id "the cluster's id" absent
    read -r cluster <./var/lib/fmp/cluster-id
    begin
    if [ -d "$data/member" ]; then
        # After a power failure the last changes may be only in etcd's log. etcd writes them to its database when it starts.
        case $(systemctl is-active -- "$unit") in
            inactive | failed)
                systemctl --no-block start -- "$unit"
                stale "$unit" running stopped
                ;;
        esac
    fi
    systemctl stop -- "$unit" || exit 1
    # A member that was never ready still has its permit. With it etcd would start on the empty folder between the two renames.
    rm -f ./run/fmp/etcd-permit.env || exit 1
    if [ -d "$data/member" ]; then
        # A learner that has received nothing yet has an empty database, with the revision 0 or 1. So has a member that was never
        # ready. Its consent says that it may have nothing.
        case $(".$etcdutl" -w json snapshot status "$data/member/snap/db" 2>/dev/null) in
            *'"revision":'[2-9]* | *'"revision":1'[0-9]*) found=objects ;;
            *'"revision":'[01]*) found=nothing ;;
            *) found=damage ;;
        esac
        if [ $found != objects ] && { [ $found != nothing ] || [ -e ./var/lib/fmp/etcd-born ]; }; then
            systemctl --no-block start -- "$unit"
            # Once no main has data, the plan names the consent for an empty etcd.
            stale "$data/member" "the objects of the API" "an empty or damaged database; to give it up, move it away and plan again"
        fi
        remove_folders "${restored#.}" "${before#.}"
        # The token has the number of this run, so that members of an earlier etcd can't belong to the new one.
        ".$etcdutl" snapshot restore "$data/member/snap/db" --skip-hash-check --data-dir="$restored" \
            --name="$member" --initial-cluster="$member=$peer_url" --initial-advertise-peer-urls="$peer_url" \
            --initial-cluster-token="$cluster-$epoch" --bump-revision=1000000000 --mark-compacted >&2 || exit 1
        # Only this file system, because a share that does not answer would hang.
        sync -f "$restored"
        mkdir -m 700 "$before" && mv "$data/member" "$before/member" || exit 1
    fi
    # Written before the rename, so that a repetition does not replace the data in `before`.
    printf '%s\n' "$command" >"$before/command" || exit 1
    mv "$restored/member" "$data/member" && rmdir "$restored" || exit 1
    sync -f "$data"
else
    begin
fi
systemctl --quiet enable --no-reload -- "$unit" || exit 1
systemctl reset-failed -- "$unit" 2>/dev/null
systemctl --no-block start -- "$unit" || exit 1
answer done
