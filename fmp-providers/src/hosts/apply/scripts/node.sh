# Cordons, drains, uncordons or deletes a Node: `HOW NODE EVICT LABEL EMPTYING DRAINED`. HOW is `cordon`, `drain`, `uncordon` or
# `delete`; EVICT is `replaceable` or `all`. FMP sets LABEL on a Node that it cordons: to EMPTYING, and to DRAINED once its pods
# have left.

how=$1
node=$2
evict=$3
label=$4
emptying=$5
drained=$6

api() { kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 --request-timeout=10s "$@"; }

patch() { api patch node "$node" --type=merge -p "$1" >/dev/null || exit 1; }

lock -s
# In a JSONPath, a dot in a name needs a backslash.
dotted=$(printf '%s' "$label" | sed 's/\./\\./g')
state=$(api get node "$node" --ignore-not-found -o "jsonpath={.spec.unschedulable}/{.metadata.labels.$dotted}") || exit 1
case $how:$state in
    uncordon: | delete:) answer already-done ;;
    *:) stale "Node $node" present absent ;;
    cordon:true/*) answer already-done ;;
    # A cordon without FMP's label was set by a person and is kept.
    uncordon:*/) answer already-done ;;
    drain:true/*) ;;
    drain:*) stale "Node $node" cordoned schedulable ;;
esac
begin
case $how in
    cordon) patch "{\"spec\":{\"unschedulable\":true},\"metadata\":{\"labels\":{\"$label\":\"$emptying\"}}}" ;;
    uncordon) patch "{\"spec\":{\"unschedulable\":null},\"metadata\":{\"labels\":{\"$label\":null}}}" ;;
    delete) api delete node "$node" --ignore-not-found --wait=false >/dev/null || exit 1 ;;
    drain)
        # A drain takes long, so the lock is released for other steps on this main.
        unlock
        printf 'draining\t%s\n' "$node"
        set --
        [ "$evict" != all ] || set -- --delete-emptydir-data --force
        api drain "$node" --ignore-daemonsets --timeout=120s "$@" >/dev/null || exit 1
        # Taking the lock again ends the script if a newer run has begun. The label is set only on a Node that FMP has cordoned.
        lock -s
        case $state in true/?*) patch "{\"metadata\":{\"labels\":{\"$label\":\"$drained\"}}}" ;; esac
        ;;
esac
answer done
