#!/bin/sh
# The commands of the unit of kube-network-policies: `run PROGRAM ARGUMENT…`, `started` and `stopped`. FMP itself asks for `state`.
set -u

is_supported() {
    modprobe -q "$module" 2>/dev/null || [ -d "/sys/module/$module" ] ||
        grep -qsF "/$module.ko" "/lib/modules/$(uname -r)/modules.builtin"
}

case $1 in
    run)
        shift
        # The unit stays active meanwhile, so that the rest of the node is set up.
        is_supported || echo "the kernel can't load the module $module, so NetworkPolicies are not enforced on this node"
        until is_supported; do sleep 30; done
        # Without the first module the program can't mark a connection as accepted, and would drop the answers. It would load the
        # second one only after it has written its rules, which drop packets meanwhile.
        modprobe -qa nf_conntrack_netlink nfnetlink_queue 2>/dev/null
        exec "$@"
        ;;
    started)
        # The unit becomes active only when the program has read all policies and enforces them.
        ! is_supported || exec "$host_program" policies --seconds 120
        ;;
    stopped)
        "$host_program" policies --suspend >/dev/null
        # FMP disables the unit before it stops it for good.
        systemctl --quiet is-enabled "$unit" 2>/dev/null || exec "$host_program" policies --remove
        ;;
    state) exec "$host_program" policies ;;
esac
