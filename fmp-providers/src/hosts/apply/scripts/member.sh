# Changes the members of etcd: `HOW PEER_URL ID`; HOW is `remove`, `add`, `promote` or `remove-answering`. The last one removes a
# member only if it answers; otherwise the step is out of date. Runs on any main whose member answers.

how=$1
peer_url=$2
id=$3

etcd() { etcdctl --dial-timeout=2s --command-timeout=10s "$@"; }

# at URL …: asks only that member. The wrapper for etcdctl sets ETCDCTL_ENDPOINTS, and etcdctl refuses `--endpoints` with it.
at() {
    endpoint=$1
    shift
    env ETCDCTL_ENDPOINTS="$endpoint" etcdctl --dial-timeout=2s --command-timeout=10s "$@"
}

# Whether the found member answers. An alarm of any member makes `endpoint health` fail, so a read tells it. Learners refuse such
# reads.
answers() {
    case $found in
        learner*) at "$client_url" endpoint status ;;
        *) at "$client_url" get fmp ;;
    esac
}

lock
list=$(etcd member list) || answer no-answer
found=absent
present=
client_url=
other=
while IFS=, read -r member state _ peers clients learner; do
    case "$peers," in
        " $peer_url,"*)
            present=$member
            client_url=${clients# }
            found="voter $member"
            [ "$learner" != " true" ] || found="learner $member"
            ;;
        *) [ "$state$learner" != " started false" ] || other=$member ;;
    esac
done <<LIST
$list
LIST
case $how:$found in
    remove-answering:absent) answer already-done ;;
    remove-answering:*)
        [ "$present" = "$id" ] || stale "etcd member $peer_url" "$id" "$found"
        answers >/dev/null 2>&1 ||
            stale "etcd member $peer_url" "a member that answers" "one that does not"
        ;;
    remove:absent) answer already-done ;;
    remove:*) [ "$present" = "$id" ] || stale "etcd member $peer_url" "$id" "$found" ;;
    add:absent) ;;
    add:learner*) answer already-done ;;
    promote:voter*) answer already-done ;;
    promote:learner*) ;;
    *) stale "etcd member $peer_url" "$how" "$found" ;;
esac
begin
case $how in
    remove-answering)
        # Removing the leader would cause an election, so it first hands over to another member. Other members refuse this command.
        [ -z "$other" ] || at "$client_url" move-leader "$other" >/dev/null 2>&1
        etcd member remove "$present" >/dev/null
        ;;
    remove) etcd member remove "$present" >/dev/null ;;
    add) etcd member add fmp --learner --peer-urls="$peer_url" >/dev/null ;;
    promote) etcd member promote "$present" >/dev/null ;;
esac || exit 1
answer done
