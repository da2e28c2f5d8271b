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

# has_ending_pods: whether a pod on the node is still within its grace period. Its deletionTimestamp is the end of this period.
has_ending_pods() {
    ends=$(api get pods --all-namespaces "--field-selector=spec.nodeName=$node" \
        -o 'jsonpath={range .items[*]}{.metadata.deletionTimestamp}{"\n"}{end}' 2>/dev/null | sort | tail -n 1)
    [ -n "$ends" ] && [ "$(date -d "$ends" +%s)" -gt "$(date +%s)" ]
}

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
        # Pods get their whole grace period, but at most an hour.
        attempts=30
        until errors=$(api drain "$node" --ignore-daemonsets --timeout=120s "$@" 2>&1 >/dev/null); do
            attempts=$((attempts - 1))
            case $attempts:$errors in
                [1-9]*'error when waiting for pod '*) has_ending_pods && lock -s && unlock && continue ;;
            esac
            printf '%s\n' "$errors" >&2
            exit 1
        done
        # Taking the lock again ends the script if a newer run has begun. The label is set only on a Node that FMP has cordoned.
        lock -s
        case $state in true/?*) patch "{\"metadata\":{\"labels\":{\"$label\":\"$drained\"}}}" ;; esac
        ;;
esac
answer done
