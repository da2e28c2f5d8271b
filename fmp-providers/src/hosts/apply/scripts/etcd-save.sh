# Saves the state of etcd before a change that can't be undone: `FORM FILE SERVICE NOTE RECORD…`. FORM is `snapshot`, or `backup`: then SERVICE
# makes an encrypted backup and writes NOTE. FILE is the path of the snapshot. A state from before the last
# change of a RECORD does not count: etcd or the apiserver has started since, perhaps in another version.

form=$1
file=.$2
service=$3
note=.$4
folder=${file%/*}
shift 4
started=$(for record; do stat -c %Y ".$record" 2>/dev/null; done | sort -n | tail -n 1)

# is_recent SECONDS: whether this time, in seconds since 1970, is within the last ten minutes. A repeated or continued run needs no other
# snapshot then. A clock that was ahead leaves times in the future, which are not recent.
is_recent() {
    age=$(($(date +%s) - ${1:-0}))
    [ $age -ge 0 ] && [ $age -lt 600 ]
}

lock
if [ "$form" = backup ]; then
    # The note is written again when the backup is stored elsewhere, so the time of the file says nothing.
    began=$(sed -n 's/.*"began":\([0-9]*\).*"made".*/\1/p' "$note" 2>/dev/null)
    if is_recent "$began"; then
        # A backup for each hop of an upgrade would push out the one from before the first hop. A snapshot is made instead.
        [ "$began" -lt "${started:-0}" ] || answer already-done
    else
        unlock
        begin
        # The service may wait for an hour, for example for a share that does not answer.
        timeout 100 systemctl start -- "$service" && answer done
        # The backups of this main fail or take long, and `fmp doctor` says why. A snapshot is enough to go on.
        lock
    fi
fi
if [ -s "$file" ] && saved=$(stat -c %Y "$file") && is_recent "$saved" && [ "$saved" -ge "${started:-0}" ]; then
    answer already-done
fi
# A member that is cut off from the others gives a snapshot of its old data, but no answer to this.
etcdctl --dial-timeout=2s --command-timeout=10s get health --keys-only >/dev/null || answer no-answer
status=$(etcdctl --dial-timeout=2s --command-timeout=10s endpoint status --write-out=json) || answer no-answer
bytes=${status##*'"dbSize":'}
bytes=${bytes%%[!0-9]*}
sweep "$folder"
room "${bytes:-0}" "$file"
mkdir -p -m 700 "$folder" || exit 1
begin
unlock

# etcdctl writes a file that only root can read.
temps=$folder/.fmp-tmp-upload-$$
mkdir -m 700 "$temps" || exit 1
etcdctl --command-timeout=600s snapshot save "$temps/etcd.db" >/dev/null || exit 1
sync "$temps/etcd.db" || exit 1
mv -f "$temps/etcd.db" "$file" || exit 1
sync "$folder"
answer done
