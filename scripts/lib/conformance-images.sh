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
    ln -s /bin/env "$1/usr/bin/env"
    printf '%s\n' root:x:0:0::/root:/bin/sh user-defined-in-image:x:1000:1000::/:/bin/sh >"$1/etc/passwd"
    printf '%s\n' root:x:0: user-defined-in-image:x:1000: group-defined-in-image:x:50000:user-defined-in-image >"$1/etc/group"
    echo 'Welcome to nginx!' >"$1/usr/share/nginx/html/index.html"
}

layer_tools() {
    mkdir -p "$1/bin"
    # The shell of busybox would call its own nc.
    copy_program "$1" sh dash
    copy_program "$1" nc nc.openbsd
    local program
    for program in bash curl dig getent; do copy_program "$1" "$program" "$program"; done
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

# image REFERENCE CONFIG LAYER…: prints the entry of an image for the archive's list, and writes its files. CONFIG has fields of
# the image's configuration.
image() {
    local reference=$1 config=$2 layer digests=() files=()
    shift 2
    for layer; do
        if [[ ! -e $work/images/$layer.tar ]]; then
            mkdir "$work/layers/$layer"
            "layer_$layer" "$work/layers/$layer"
            tar --create --file "$work/images/$layer.tar" --directory "$work/layers/$layer" .
        fi
        digests+=("\"sha256:$(sha256sum <"$work/images/$layer.tar" | cut -d ' ' -f 1)\"")
        files+=("\"$layer.tar\"")
    done
    local IFS=, name=${reference//[\/:]/-}.json
    # The label gives each tag its own digest. Some tests wait until a container has another image.
    printf '{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%s]},"config":{%s,"Labels":{"name":"%s"},%s}}' \
        "${digests[*]}" '"Env":["PATH=/usr/local/bin:/usr/bin:/bin"]' "$reference" "$config" >"$work/images/$name"
    printf '{"Config":"%s","RepoTags":["%s"],"Layers":[%s]}\n' "$name" "$reference" "${files[*]}"
}

# make_images: writes $work/images.tar, as `docker save` would. It has the images that the specs of conformance use.
make_images() {
    rm --recursive --force "$work/images" "$work/layers"
    mkdir "$work/images" "$work/layers"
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
        */sample-apiserver:*) image "$name" '"Entrypoint":["/sample-apiserver"]' busybox apiserver ;;
        */etcd:*) image "$name" '"Cmd":["etcd"]' busybox etcd ;;
        esac
    done | paste --serial --delimiters=, | sed 's/.*/[&]/' >"$work/manifest.json"
    mv "$work/manifest.json" "$work/images"
    (cd "$work/images" && tar --create --file ../images.tar -- *)
}
