# Removes the machines of killed test runs. The caller must have the lock for test runs.

# The clusters of the tests: the main one, a foreign one beside it, the machine for the tests of fmp-providers, and the cluster
# for Kubernetes' own tests.
own_clusters=(fmp-real fmp-real-b fmp-test-ssh fmp-conformance)
local_machines=/var/lib/fmp-local

# left_behind: prints the names of these clusters that have machines or incomplete ones.
left_behind() {
    local name
    for name in "${own_clusters[@]}"; do
        [[ -z $(find "$local_machines/$name/machines" -mindepth 1 -maxdepth 1 2>/dev/null | head -n 1) ]] || echo "$name"
    done
}

# Removes them with `fmp destroy`. FMP_KEEP=1 keeps them, as in the tests.
remove_leftovers() {
    local name file
    [[ -z ${FMP_KEEP-} ]] || return 0
    for name in $(left_behind); do
        say "removing machines of $name, which a killed run has left"
        file=$(mktemp --suffix=.toml)
        sed "s/\"fmp-local\"/\"$name\"/" fixtures/local-7/cluster.toml >"$file"
        "$target/debug/fmp" --file "$file" destroy --name "$name"
        rm "$file"
    done
}
