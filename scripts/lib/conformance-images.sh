# Makes stand-ins for the images of Kubernetes' own tests, from Go modules and programs of this computer.
#
# The caller sets `work` (a folder with the built programs in bin/) and `sources` (the folder test/images of Kubernetes).

# copy_program ROOT NAME PROGRAM: copies a program of this computer with its libraries into an image.
copy_program() {
    local program library
    program=$(realpath "$(command -v "$3")")
    cp --remove-destination "$program" "$1/bin/$2"
    for library in $(ldd "$program" | grep --only-matching '/[^ ]*'); do
        install -D "$library" "$1$library"
    done
}

# Each function layer_NAME ROOT fills the folder of a layer.
layer_busybox() {
    mkdir -p "$1"/{bin,etc,root,usr/bin,usr/share/nginx/html,var/run}
    install --directory --mode=1777 "$1/tmp"
    cp "$(blob busybox)" "$1/bin/busybox"
    chmod 755 "$1/bin/busybox"
    local applet
    for applet in $("$1/bin/busybox" --list); do [[ $applet == busybox ]] || ln -s busybox "$1/bin/$applet"; done
    # Tests expect the error messages of busybox's shell, and that it passes on variables such as `data-1`. Debian's build drops
    # them, so bash takes its place if there are any.
    copy_program "$1" bash bash
    rm "$1/bin/sh"
    install /dev/stdin "$1/bin/sh" <<'END'
#!/bin/bash
if /bin/env | /bin/grep -q '^[^=]*[-.][^=]*='; then exec -a /bin/sh /bin/bash "$@"; fi
exec -a /bin/sh /bin/busybox "$@"
END
    ln -s /bin/env "$1/usr/bin/env"
    printf '%s\n' root:x:0:0::/root:/bin/sh user-defined-in-image:x:1000:1000::/:/bin/sh >"$1/etc/passwd"
    printf '%s\n' root:x:0: user-defined-in-image:x:1000: group-defined-in-image:x:50000:user-defined-in-image >"$1/etc/group"
    echo 'Welcome to nginx!' >"$1/usr/share/nginx/html/index.html"
}

layer_tools() {
    mkdir -p "$1/bin"
    copy_program "$1" nc nc.openbsd
    # The shell of Debian's busybox would run its own `nc`.
    copy_program "$1" sh bash
    local program
    for program in curl dig getent; do copy_program "$1" "$program" "$program"; done
}

layer_agnhost() {
    mkdir "$1/uploads"
    cp "$work/bin/agnhost" "$sources"/agnhost/porter/localhost.{crt,key} "$1"
    ln -s agnhost "$1/agnhost-2"
}

layer_nautilus() { cp "$sources"/nautilus/html/* "$1"; }
layer_kitten() { cp "$sources"/kitten/html/* "$1"; }
layer_nonewprivs() { install -D --mode=4755 "$work/bin/nonewprivs" "$1/bin/nnp"; }
layer_apiserver() { cp "$work/bin/sample-apiserver" "$1"; }
layer_etcd() { install -D "$(blob etcd)" "$1/usr/local/bin/etcd"; }

# descriptor FOLDER TYPE FILE: puts a file into a folder under the name of its digest, and prints how a manifest refers to it.
descriptor() {
    local digest
    digest=sha256:$(sha256sum <"$3" | cut -d ' ' -f 1)
    ln --force "$3" "$1/$digest"
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"%s","size":%s}' "$2" "$digest" "$(stat --format=%s "$3")"
}

# image REFERENCE CONFIG LAYER…: writes the files of an image at the paths of a registry. CONFIG has fields of the image's
# configuration.
image() {
    local reference=$1 config=$2 path=${1#*/} tag=${1##*:} layer layers=() digests=()
    local folder=$work/registry/v2/${path%:*}
    shift 2
    mkdir -p "$folder"/{blobs,manifests}
    for layer; do
        if [[ ! -e $work/layers/$layer.tar ]]; then
            mkdir "$work/layers/$layer"
            "layer_$layer" "$work/layers/$layer"
            tar --create --file "$work/layers/$layer.tar" --directory "$work/layers/$layer" .
        fi
        layers+=("$(descriptor "$folder/blobs" layer.v1.tar "$work/layers/$layer.tar")")
        digests+=("$(grep --only-matching '"sha256:[^"]*"' <<<"${layers[-1]}")")
    done
    local IFS=, type=application/vnd.oci.image.manifest.v1+json
    # The label gives each tag its own digest. Some tests wait until a container has another image.
    printf '{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%s]},"config":{%s,"Labels":{"name":"%s"},%s}}' \
        "${digests[*]}" '"Env":["PATH=/usr/local/bin:/usr/bin:/bin"]' "$reference" "$config" >"$folder/$tag.json"
    printf '{"schemaVersion":2,"mediaType":"%s","config":%s,"layers":[%s]}' \
        "$type" "$(descriptor "$folder/blobs" config.v1+json "$folder/$tag.json")" "${layers[*]}" >"$folder/manifests/$tag"
    descriptor "$folder/manifests" manifest.v1+json "$folder/manifests/$tag" >/dev/null
    # containerd needs the type of a manifest, and the web server knows types only by what follows the last dot of a name.
    echo ".${tag##*.}:$type" >>"$work/registry/httpd.conf"
}

# make_images: writes the folder $work/registry, with which a web server answers like a registry. It has the images that the specs
# of conformance use.
make_images() {
    rm --recursive --force "$work/registry" "$work/layers"
    mkdir "$work/registry" "$work/layers"
    local name agnhost='"Entrypoint":["/agnhost"]'
    "$work/bin/e2e.test" --list-images | while read -r name; do
        case $name in
        */e2e-test-images/agnhost:*) image "$name" "$agnhost"',"Cmd":["pause"]' busybox tools agnhost ;;
        */nautilus:*) image "$name" "$agnhost"',"Cmd":["test-webserver"]' busybox tools agnhost nautilus ;;
        */kitten:*) image "$name" "$agnhost"',"Cmd":["test-webserver"]' busybox tools agnhost kitten ;;
        */busybox:*) image "$name" '"Cmd":["sh"]' busybox ;;
        */nonroot:*) image "$name" '"Cmd":["sh"],"User":"1234"' busybox ;;
        */nonewprivs:*) image "$name" '"Cmd":["nnp"]' busybox nonewprivs ;;
        */nginx:* | */httpd:*) image "$name" '"Cmd":["httpd","-f","-h","/usr/share/nginx/html"]' busybox ;;
        */glibc-dns-testing:* | */jessie-dnsutils:*) image "$name" '"Cmd":["sh"]' busybox tools ;;
        */sample-apiserver:*) [[ ! -x $work/bin/sample-apiserver ]] || image "$name" '"Entrypoint":["/sample-apiserver"]' busybox apiserver ;;
        */etcd:*) image "$name" '"Cmd":["etcd"]' busybox etcd ;;
        esac
    done
}
