# Plans changes of the cluster @CLUSTER@ in pull requests, applies them after the merge, and looks for drift each night.
# `fmp init --ci github` wrote this file; docs/PULL_REQUESTS.md of FMP explains it. The repository needs:
#
# - the variables FMP_URL and FMP_SHA256: where the Debian package of FMP can be downloaded, and its digest
# - an environment `@CLUSTER@` that only the branch @BRANCH@ may use, with the secret FMP_SSH_KEY, the variable
#   FMP_KNOWN_HOSTS, and for encrypted manifests the secret SOPS_AGE_KEY
# - the variable FMP_RUNNER, if only a runner of your own reaches the machines: its label
name: fmp @CLUSTER@

on:
  pull_request:
  # A merge queue waits for required jobs. They are skipped there, which counts as success.
  merge_group:
  push:
    branches: ["@BRANCH@"]
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
    inputs:
      approve:
        description: The code of a plan that a refusal or the issue about drift has shown
        type: string

permissions: {}

env:
  FMP_URL: ${{ vars.FMP_URL }}
  FMP_SHA256: ${{ vars.FMP_SHA256 }}

defaults:
  run:
    shell: bash

jobs:
  # This job reads the files of the pull request. It gets no secret, and only its last step gets a token.
  plan:
    # The protection of a branch knows a job only by this name.
    name: fmp @CLUSTER@ plan
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      pull-requests: write
    concurrency:
      group: fmp-@CLUSTER@-plan-${{ github.event.pull_request.number }}
      cancel-in-progress: true
    steps:
      # HEAD is the pull request merged into its target, and HEAD^1 is the target.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
          persist-credentials: false
      - name: Install fmp
        run: |
          command -v fmp && exit
          curl --fail --silent --show-error --location --output "$RUNNER_TEMP/fmp.deb" "${FMP_URL:?set this variable}"
          echo "$FMP_SHA256  $RUNNER_TEMP/fmp.deb" | sha256sum --check
          dpkg-deb --extract "$RUNNER_TEMP/fmp.deb" "$RUNNER_TEMP/fmp"
          echo "$RUNNER_TEMP/fmp/usr/bin" >>"$GITHUB_PATH"
      - name: Plan
        run: |
          # The runner would take some lines of a plan for its own commands.
          echo "::stop-commands::$(cat /proc/sys/kernel/random/uuid)"
          trap 'cat "$RUNNER_TEMP/plan.txt" 2>/dev/null || true' EXIT
          fmp@OPTIONS@ plan --against HEAD^1 --exit-zero --out "$RUNNER_TEMP/plan.txt" --format markdown --max-size @MAX_SIZE@ |
            tee "$RUNNER_TEMP/plan.md" >>"$GITHUB_STEP_SUMMARY"
      # The token for a fork can't write. Its plan is in the summary of the job.
      - name: Comment
        if: ${{ !cancelled() && github.event.pull_request.head.repo.full_name == github.repository }}
        env:
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          NUMBER: ${{ github.event.pull_request.number }}
          COMMIT: ${{ github.event.pull_request.head.sha }}
        run: |
          export GH_HOST="${GITHUB_SERVER_URL#*://}"
          fmp@OPTIONS@ ci github comment --number "$NUMBER" --commit "$COMMIT" "$RUNNER_TEMP/plan.md"

  # This job has the key to the cluster, and reads only files that were merged.
  cluster:
    name: fmp @CLUSTER@ cluster
    if: github.event_name != 'pull_request' && github.ref == 'refs/heads/@BRANCH@'
    runs-on: ${{ vars.FMP_RUNNER || 'ubuntu-latest' }}
    environment: "@CLUSTER@"
    permissions:
      contents: read
      issues: write
      pull-requests: write
    # One apply at a time. A newer one replaces one that waits, and takes over its reviews.
    concurrency:
      group: fmp-@CLUSTER@-${{ github.event_name == 'schedule' && 'drift' || 'apply' }}
    steps:
      # The history shows what was merged since the last apply.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Install fmp
        run: |
          command -v fmp && exit
          curl --fail --silent --show-error --location --output "$RUNNER_TEMP/fmp.deb" "${FMP_URL:?set this variable}"
          echo "$FMP_SHA256  $RUNNER_TEMP/fmp.deb" | sha256sum --check
          dpkg-deb --extract "$RUNNER_TEMP/fmp.deb" "$RUNNER_TEMP/fmp"
          echo "$RUNNER_TEMP/fmp/usr/bin" >>"$GITHUB_PATH"
      - name: Apply, or look for drift
        env:
          GH_TOKEN: ${{ github.token }}
          GH_ENTERPRISE_TOKEN: ${{ github.token }}
          FMP_SSH_KEY: ${{ secrets.FMP_SSH_KEY }}
          FMP_KNOWN_HOSTS: ${{ vars.FMP_KNOWN_HOSTS }}
          SOPS_AGE_KEY: ${{ secrets.SOPS_AGE_KEY }}
          FMP_APPROVE: ${{ inputs.approve }}
        run: |
          echo "::stop-commands::$(cat /proc/sys/kernel/random/uuid)"
          export GH_HOST="${GITHUB_SERVER_URL#*://}"
          if [ -n "$FMP_SSH_KEY" ]; then
            eval "$(ssh-agent -s)"
            # The next job of this runner may be that of a pull request.
            trap 'ssh-agent -k >/dev/null' EXIT
            printf '%s\n' "$FMP_SSH_KEY" | ssh-add -
          fi
          unset FMP_SSH_KEY
          # Replace the host keys of an earlier job on this runner, and keep all other lines.
          known=~/.ssh/known_hosts begin="# begin of fmp @CLUSTER@" end="# end of fmp @CLUSTER@"
          if [ -n "$FMP_KNOWN_HOSTS" ] || grep -qsx "$begin" "$known"; then
            mkdir -p ~/.ssh
            touch "$known"
            new=$(mktemp "$known.XXXXXX")
            awk "/^$begin\$/,/^$end\$/ { next } { print }" "$known" >"$new"
            printf '%s\n' "$begin" "$FMP_KNOWN_HOSTS" "$end" >>"$new"
            mv "$new" "$known"
          fi
          # A build of the bundle may rewrite its lock. Only the merged lock was reviewed.
          fmp@OPTIONS@ bundle verify >/dev/null 2>&1 || { fmp@OPTIONS@ bundle build; git restore .; }
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then
            fmp@OPTIONS@ ci github drift
          else
            fmp@OPTIONS@ ci github apply --approve="$FMP_APPROVE"
          fi
