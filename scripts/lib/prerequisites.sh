# Programs that this computer needs to build FMP and to run a local cluster. On Debian missing ones are installed.

# The oldest version of Go that is used. If a module needs a newer one, Go downloads it like a module.
go_needed=1.23
export GOTOOLCHAIN=auto

# Programs, each with the Debian package that contains it.
build_programs=(cc:gcc git:git)
machine_programs=(debootstrap:debootstrap ip:iproute2 mount:mount nsenter:util-linux systemd-nspawn:systemd-container)

need_rust() {
    command -v cargo >/dev/null || die "there is no Rust toolchain: install Rust 1.95 or later from https://rustup.rs"
}

# needs PROGRAM:PACKAGE…: prints which packages are missing, if they can't be installed here.
needs() {
    local missing
    missing=$(packages_for "$@" | paste -sd ' ')
    [[ -z $missing ]] || can_install || echo "needs $missing"
}

# Whether this user can install Debian packages.
can_install() { [[ $EUID -eq 0 ]] && command -v apt-get >/dev/null; }

# Installs everything that is needed to compile FMP, or names what is missing.
need_builders() {
    need_rust
    need_programs "${build_programs[@]}"
}

# Installs everything that is needed to build the bundle: Go, the static libraries libc and libseccomp, and apt's package lists.
need_sources() {
    has_go || install_go
    [[ -e $(cc -print-file-name=libc.a) ]] || install_packages libc6-dev
    [[ -e $(cc -print-file-name=libseccomp.a) ]] || install_packages libseccomp-dev
    install_packages $(packages_for pkg-config:pkgconf)
    apt-cache show busybox-static >/dev/null 2>&1 || apt-get update --quiet=2
}

# Programs for virtual machines, which only scripts/full creates. They take a hundred megabytes.
vm_programs=(debugfs:e2fsprogs mkfs.ext4:e2fsprogs qemu-system-x86_64:qemu-system-x86)
need_virtual_machines() { install_packages $(packages_for "${vm_programs[@]}"); }

# Prints why this computer can't run machines for a local cluster. Prints nothing if it can, perhaps after installing packages.
why_no_machines() {
    if [[ $EUID -ne 0 ]]; then
        echo 'this needs root'
    elif ! unshare --mount --net true 2>/dev/null; then
        echo 'root may not create namespaces here, as in many containers'
    else
        needs "${build_programs[@]}" "${machine_programs[@]}"
    fi
}

# Installs systemd-nspawn, and loads the kernel modules that containers can't load themselves.
need_machines() {
    install_packages $(packages_for "${machine_programs[@]}")
    local module
    for module in br_netfilter nf_conntrack overlay; do
        # This fails for modules that are built into the kernel. `fmp check` reports modules that are really missing.
        modprobe --quiet "$module" 2>/dev/null || true
    done
}

# packages_for PROGRAM:PACKAGE…: prints the packages of programs that are missing.
packages_for() {
    local pair
    for pair; do
        command -v "${pair%%:*}" >/dev/null || echo "${pair#*:}"
    done
}

# need_programs PROGRAM:PACKAGE…: installs the packages of programs that are missing.
need_programs() { install_packages $(packages_for "$@"); }

install_packages() {
    [[ $# -gt 0 ]] || return 0
    [[ $EUID -eq 0 ]] || die "missing: $* (install them, or run this with sudo)"
    command -v apt-get >/dev/null || die "missing: $* (as Debian calls them; this system has no apt-get)"
    say "installing $*"
    apt-get update --quiet=2
    DEBIAN_FRONTEND=noninteractive apt-get install --quiet=2 --yes --no-install-recommends "$@" >/dev/null
}

# Whether version $1 is $2 or later.
is_at_least() { [[ $(printf '%s\n' "$2" "$1" | sort --version-sort | head -n 1) == "$2" ]]; }

has_go() {
    local version
    version=$(go env GOVERSION 2>/dev/null) && is_at_least "${version#go}" "$go_needed"
}

# Installs Go from Debian, or from its backports if Debian's version is too old. Uses the mirror of this computer.
install_go() {
    [[ $EUID -eq 0 ]] && command -v apt-get >/dev/null || die "missing: Go $go_needed or later, from https://go.dev/dl"
    apt-get update --quiet=2
    local candidate
    candidate=$(LC_ALL=C apt-cache policy golang-go | sed -n 's/^ *Candidate: \([0-9]*:\)\?//p')
    if is_at_least "${candidate:-0}" "$go_needed"; then
        install_packages golang-go
    else
        install_go_from_backports
    fi
    hash -r
    has_go || die "missing: Go $go_needed or later, from https://go.dev/dl"
}

install_go_from_backports() {
    local codename mirror
    codename=$(. /etc/os-release && echo "$VERSION_CODENAME")
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Component: main' "Codename: $codename" |
        head -n 1)
    [[ -n $mirror ]] || die "missing: Go $go_needed or later, from https://go.dev/dl"
    say "taking Go from $codename-backports"
    printf 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] %s %s-backports main\n' "$mirror" "$codename" \
        >/etc/apt/sources.list.d/fmp-backports.list
    install_packages "golang-go/$codename-backports" "golang-src/$codename-backports"
}
