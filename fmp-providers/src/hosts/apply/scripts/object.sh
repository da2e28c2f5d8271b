# Changes objects of the API by server-side apply, with FMP's own field manager. The manifest comes on standard input.
#   node NODE TAINT…                    applies a Node object, adds these taints, and removes those that end with `-`
#   apply KEY FIELD…                    applies any object; takes over only these fields from other managers
#   hook KEY                            applies a Job and waits for its end
#   rollout KEY                         waits until the pods of a workload are ready
#   delete KEY DIGEST                   deletes an object if it was made from the manifest with this digest
# A key is KIND/NAMESPACE/NAME.

how=$1 what=$2
shift 2
crd=CustomResourceDefinition//
# FMP's own labels and annotations.
own_fields='metadata.annotations.fmp.io/digest metadata.annotations.fmp.io/cluster-id metadata.labels.app.kubernetes.io/managed-by'
# The place in the manifest for the object's resource version.
version_at='"resourceVersion":"@version@"'

api() { kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 --request-timeout=10s "$@"; }

# with_version VERSION: prints the manifest with this resource version. With its own expansions a shell would need minutes for a
# manifest of 100 kB.
with_version() { printf '%s\n' "$manifest" | sed "s/$version_at/\"resourceVersion\":\"$1\"/"; }

# Reads the manifest and fills in the cluster's id, which only hosts know. In a Secret it also fills in random values, but keeps
# the values that the API already has. The text never becomes an argument of another program, because others could read it there.
read_manifest() {
    manifest=$(sed "s/@cluster-id@/$cluster/") || exit 1
    case $what in Secret/*) fill ;; esac
}

fill() {
    while :; do
        case $manifest in *'"@random '*) ;; *) return ;; esac
        rest=${manifest#*\"@random }
        key=${rest%%@*}
        # shellcheck disable=SC2086
        value=$(api get "$kind" "$name" $namespace --ignore-not-found -o "jsonpath={.data.$key}") || exit 1
        [ -n "$value" ] || value=$(od -An -v -tx1 -N32 /dev/urandom | tr -d ' \n' | base64 -w0)
        [ -n "$value" ] || exit 1
        manifest=${manifest%%\"@random *}\"$value${rest#*@}
    done
}

# The object as arguments of kubectl. For a custom kind this script does not know whether it has namespaces. If it has and the
# manifest names none, kubectl would use `default`, where no plan would look for the object. So the script passes a namespace that
# does not exist, and the API refuses the object.
kind=${what%%/*} name=${what##*/} namespace=
case $what in
    *.*//*) namespace=--namespace=the-manifest-names-no-namespace ;;
    *//*) ;;
    */*/*) namespace=${what#*/} namespace=--namespace=${namespace%/*} ;;
    *) kind=node ;;
esac

# apply FIELD…: applies the manifest. Fields that are not in it are left to their managers. Fields that other managers own are
# changed only if they are named here or are parts of a named field. If another one would change, nothing is changed.
#
# The manifest has the resource version of the object that `release` read, so the API refuses it if the object has changed since.
# No object has version 1, so the first attempt succeeds only if the object does not exist yet.
apply() {
    read_manifest
    ! apply_directly "$@" || return 0
    version=1
    for _ in 1 2 3 4 5 6 7 8; do
        attempt apply --server-side --field-manager=fmp --validate=false && return
        if [ -n "$clashes" ]; then
            only_named "$@" || has_other_managers
            attempt apply --server-side --field-manager=fmp --validate=false --force-conflicts && return
        fi
        release
    done
    answer changing "$what"
}

# apply_directly FIELD…: applies the manifest as `apply` does, but with the program fmp-host, which sends the one request that kubectl
# can't send alone. Fails if there is no such program, or if the API can't answer now: kubectl repeats its requests then.
apply_directly() {
    complaint=$(with_version '' |
        fmp_host apply --kubeconfig ".$config" --server https://127.0.0.1:6443 --take "$@" $own_fields 2>&1 >/dev/null)
    case $? in
        0) return ;;
        2 | 126 | 127) return 1 ;;
        3)
            case $complaint in *'the object has been modified'*) answer changing "$what" ;; esac
            return 1
            ;;
        4) has_other_managers ;;
    esac
    printf '%s\n' "$complaint" >&2
    exit 1
}

# Ends the script because other managers own fields that would change. A plan shows only objects with FMP's label, so for an object
# without it the answer names the commands that add it.
has_other_managers() {
    found=${complaint#*Apply failed with }
    # kubectl's advice is left out: it is about flags and manifests that FMP's users don't have.
    found=$(printf '%s' "${found%%"$nl"Please review*}" | tr '\n\t' '  ')
    # shellcheck disable=SC2086
    label=$(api get "$kind" "$name" $namespace -o 'jsonpath={.metadata.labels.app\.kubernetes\.io/managed-by}') || exit 1
    object="$kind $name${namespace:+ $namespace} --overwrite"
    [ "$label" = fmp ] || found="$found; FMP did not create this object: after \`fmp kubectl -- annotate $object fmp.io/digest=none\` \
and \`fmp kubectl -- label $object app.kubernetes.io/managed-by=fmp\` the next plan shows what FMP would change"
    answer stale "$what" 'no field of another manager' "$found"
}

# only_named FIELD…: whether all fields that conflict are among these or are FMP's own labels and annotations.
only_named() {
    # shellcheck disable=SC2086
    named=$(printf '%s\n' "$@" $own_fields | as_paths)
    (
        set -f
        IFS=$nl
        for clash in $clashes; do
            for name in $named ''; do
                case $clash in "$name"*) break ;; esac
                case $name in "$clash"*) break ;; esac
            done
            [ -n "$name" ] || exit 1
        done
    )
}

# as_paths: brings the names of fields from the plan and from the API into one form, in which a part begins with its parent's name.
as_paths() { sed -e 's/"//g' -e 's/\[=/[/g' -e 's/\[/.[/g' -e 's/^\.*/./' -e 's/$/./'; }

# release: reads the object's version, and removes the ownership of the annotation that plain `kubectl apply` writes.
#
# After a server-side apply, kubectl 1.26 and later gives all fields of the annotation's owner to the manager that applied, and
# applies again: the API then deletes those that are not in FMP's manifest (migrateToSSAIfNecessary in
# https://github.com/kubernetes/kubectl/blob/v0.29.15/pkg/cmd/apply/apply.go). Without an owner it does not. The annotation itself is
# kept, and the next plain `kubectl apply` reads nothing else. So nothing needs to be restored, even after an interruption.
release() {
    # shellcheck disable=SC2086
    seen=$(api get "$kind" "$name" $namespace --ignore-not-found -o "go-template=$owners") || exit 1
    version=${seen%%,*}
    case $seen in
        '') version=1 ;;
        *,*)
            attempt patch --type=json \
                -p "[{\"op\":\"replace\",\"path\":\"/metadata/resourceVersion\",\"value\":\"$version\"},${seen#*,}]"
            version=1
            ;;
    esac
}

# await_job: waits up to twelve minutes until the Job has succeeded. kubectl can't wait for one of two conditions.
await_job() {
    end=$(($(date +%s) + 720))
    # shellcheck disable=SC2086
    until kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 wait --for=condition=Complete --timeout=3s "job/$name" \
        $namespace >/dev/null 2>&1; do
        # shellcheck disable=SC2086
        failed=$(api get job "$name" $namespace -o 'jsonpath={.status.conditions[?(@.type=="Failed")].reason}') || exit 1
        [ -n "$failed" ] || [ "$(date +%s)" -ge "$end" ] || continue
        printf 'the hook has not succeeded (%s); see `fmp kubectl -- logs job/%s %s`\n' "${failed:-no end after 12 minutes}" "$name" \
            "$namespace" >&2
        exit 1
    done
}

# untaint KEY:EFFECT-: removes a taint from the Node if it is there. kubectl refuses to remove one that is not there.
untaint() {
    there=$(api get node "$what" --ignore-not-found -o 'jsonpath={range .spec.taints[*]}{.key}:{.effect}- {end}') || exit 1
    case " $there" in *" $1 "*) api taint node "$what" "$1" >/dev/null || exit 1 ;; esac
}

# A template that prints the object's version and, for each manager that owns the annotation, a patch that removes this ownership.
owners='{{.metadata.resourceVersion}}{{range $at, $entry := .metadata.managedFields}}{{if eq $entry.operation "Update"}}'
owners=$owners'{{if exists $entry "fieldsV1" "f:metadata" "f:annotations" "f:kubectl.kubernetes.io/last-applied-configuration"}}'
owners=$owners',{"op":"remove","path":"/metadata/managedFields/{{$at}}/fieldsV1/f:metadata/f:annotations/'
owners=$owners'f:kubectl.kubernetes.io~1last-applied-configuration"}{{end}}{{end}}{{end}}'

# attempt ARGUMENT…: runs kubectl with the manifest. Fails if the object has changed since `release`, or if other managers own
# fields that would change; `clashes` then has these fields. Any other error ends the script.
attempt() {
    clashes=
    # shellcheck disable=SC2086
    complaint=$(with_version "$version" |
        api "$@" $namespace -f - 2>&1 >/dev/null) && return
    case $complaint in
        *'the object has been modified'*) return 1 ;;
        *'Apply failed with '*conflict*)
            clashes=$(printf '%s\n' "$complaint" |
                sed -n -e 's/^- \././p' -e 's/.*Apply failed with 1 conflict: .*: \././p' | as_paths)
            [ -n "$clashes" ] || clashes=unknown
            return 1
            ;;
    esac
    # An error of the API about an invalid value may quote the value, which must not be shown for a Secret.
    case $what$complaint in
        Secret/*base64* | Secret/*decod* | Secret/*Invalid\ value*) complaint="the API can't read the manifest of $what" ;;
    esac
    printf '%s\n' "$complaint" >&2
    exit 1
}

lock -s
[ -s ./var/lib/fmp/cluster-id ] || stale /var/lib/fmp/cluster-id "the cluster's id" absent
read -r cluster <./var/lib/fmp/cluster-id
case $how in
    node)
        # Taints go before the labels by which FMP knows that it has set them.
        for taint; do
            shift
            case $taint in
                *-) untaint "$taint" ;;
                *) set -- "$@" "$taint" ;;
            esac
        done
        # The manifest has only the fields of the Node that the plan names. They are set even if another manager owns them.
        apply metadata spec
        [ $# -eq 0 ] || api taint node "$what" "$@" --overwrite >/dev/null || exit 1
        ;;
    apply) apply "$@" ;;
    hook)
        apply
        begin
        unlock
        await_job
        ;;
    rollout)
        # If this apiserver does not answer, another main can be asked.
        api get "$kind" "$name" "$namespace" -o name >/dev/null || exit 1
        begin
        unlock
        kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 rollout status --timeout=12m "$kind/$name" "$namespace" \
            >/dev/null || {
            printf '%s is not ready, so no object is deleted; see `fmp kubectl -- get pods %s`\n' "$what" "$namespace" >&2
            echo "if it can't start beside the workload that it replaces, delete that one with \`fmp kubectl\`" >&2
            exit 1
        }
        ;;
    delete)
        # shellcheck disable=SC2086
        found=$(api get "$kind" "$name" $namespace --ignore-not-found -o 'jsonpath={.metadata.annotations.fmp\.io/digest}') || exit 1
        [ -n "$found" ] || answer already-done
        [ "$found" = "$1" ] || stale "$what" "$1" "$found"
        begin
        # The object disappears when its finalizers have run. After this time limit another main can be asked.
        # shellcheck disable=SC2086
        kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 delete "$kind" "$name" $namespace --ignore-not-found \
            --timeout=60s >/dev/null || exit 1
        ;;
esac
# Objects of a new kind can be created only once the API has established it.
case $how$what in
    apply"$crd"*)
        kubectl --kubeconfig="$config" --server=https://127.0.0.1:6443 wait --for=condition=Established --timeout=30s \
            "customresourcedefinition/${what#"$crd"}" >/dev/null || exit 1
        ;;
esac
answer done
