# Waits on a main until a node shows that it works: `SECONDS NODE STEADY IMAGE HOST_NETWORK ONLY_IF_READY`. A pod with IMAGE has to
# start there, unless IMAGE is `-`. The kubelet has to renew its Lease after STEADY seconds. The last two are `true` or `false`.

set -u
limit=$1
node=$2
steady=$3
image=$4
host_network=$5
only_if_ready=$6
pod=fmp-check-$node-$$

seconds() {
    read -r seconds _ </proc/uptime
    seconds=${seconds%.*}
}

api() { kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 --request-timeout=10s "$@"; }

# A pod without a controller would stop the next drain. If this script is killed, the pod's own deadline ends it.
created=
remove_pod() {
    [ -z "$created" ] || api delete pod -n kube-system "$pod" --ignore-not-found --wait=false >/dev/null 2>&1
    created=
}
trap remove_pod EXIT
trap 'exit 1' HUP PIPE TERM

create_pod() {
    api create -n kube-system -f - 2>&1 <<POD
{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "$pod"},
 "spec": {"nodeName": "$node", "hostNetwork": $host_network, "tolerations": [{"operator": "Exists"}], "restartPolicy": "Never",
  "automountServiceAccountToken": false, "activeDeadlineSeconds": $((limit + 30)), "terminationGracePeriodSeconds": 1,
  "containers": [{"name": "pause", "image": "$image", "imagePullPolicy": "IfNotPresent"}]}}
POD
}

# has_pod_started: also true if the pod's start can't show anything, because a policy refuses the pod or the node is full.
has_pod_started() {
    if [ -z "$created" ] && ! last=$(create_pod); then
        case $last in *Forbidden* | *'denied the request'* | *'denied request'*) return 0 ;; *AlreadyExists*) ;; *) return 1 ;; esac
    fi
    created=yes
    state=$(api get pod -n kube-system "$pod" -o 'jsonpath={.status.phase} {.status.reason} {..state.waiting.reason}' 2>&1)
    # A kubelet asks for an image only after the pod's sandbox runs.
    case $state in Running* | *OutOf* | *ErrImage* | *ImagePull*) remove_pod && return 0 ;; esac
    last="the pod is $state"
    return 1
}

renewed=
has_lease_changed() {
    last="the kubelet does not renew its Lease"
    [ "$seconds" -ge $((begun + steady)) ] || return 1
    now=$(api get lease -n kube-node-lease "$node" -o 'jsonpath={.spec.renewTime}' 2>&1) || { last=$now && return 1; }
    [ "${renewed:=$now}" != "$now" ]
}

is_away() {
    ready=$(api get node "$node" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}' 2>/dev/null) && [ "$ready" != True ]
}

seconds
begun=$seconds
while :; do
    [ "$image" = - ] || ! has_pod_started || image=-
    if { [ "$image" = - ] && has_lease_changed; } || { "$only_if_ready" && is_away; }; then
        printf 'fmp\tholds\n'
        exit 0
    fi
    seconds
    if [ "$seconds" -ge $((begun + limit)) ]; then
        [ -z "$created" ] || ! event=$(api get events -n kube-system "--field-selector=involvedObject.name=$pod" \
            -o 'jsonpath={.items[-1:].message}' 2>/dev/null) || last="$last; $event"
        printf 'fmp\t%s\n' "$(printf '%s' "$last" | tr '\n' ' ')"
        exit 0
    fi
    sleep 1
done
