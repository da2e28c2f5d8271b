# Plans changes of the cluster @CLUSTER@ in merge requests, applies them after the merge, and looks for drift each night.
# `fmp init --ci gitlab` wrote this file; docs/PULL_REQUESTS.md of FMP explains it. The project needs:
#
# - the variables FMP_URL and FMP_SHA256: where the Debian package of FMP can be downloaded, and its digest
# - the masked variable GITLAB_TOKEN for the environments `fmp/*`: a token with the role Reporter and the scope `api`.
#   These three must not be protected, or merge requests don't get them
# - protected variables for the environment `fmp/clusters/@CLUSTER@`: FMP_SSH_KEY, FMP_KNOWN_HOSTS, and for encrypted
#   manifests SOPS_AGE_KEY
# - a pipeline schedule for the default branch, such as `17 3 * * *`
# - `tags` in the jobs `apply` and `drift`, if only a runner of your own reaches the machines

.fmp @CLUSTER@:
  image: debian:13-slim
  variables:
    GITLAB_HOST: $CI_SERVER_URL
    GLAB_CHECK_UPDATE: "false"
  before_script:
    - |
      if ! command -v glab; then
        apt-get update
        apt-get install --yes --no-install-recommends ca-certificates curl git glab openssh-client
      fi
      if ! command -v fmp; then
        programs=$(mktemp -d)
        curl --fail --silent --show-error --location --output "$programs/fmp.deb" "${FMP_URL:?set this variable}"
        echo "$FMP_SHA256  $programs/fmp.deb" | sha256sum --check
        dpkg-deb --extract "$programs/fmp.deb" "$programs/fmp"
        export PATH="$programs/fmp/usr/bin:$PATH"
      fi

# This job reads the files of the merge request. It has no environment, so it gets neither the token nor the key.
fmp @CLUSTER@ plan:
  extends: .fmp @CLUSTER@
  stage: test
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  interruptible: true
  script:
    - |
      rm -rf .fmp-plan
      mkdir .fmp-plan
      base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
      git cat-file -e "$base" || git fetch --depth=1 origin "$base"
      # The address of the repository contains the token of this job.
      git remote set-url origin "$CI_PROJECT_URL"
      rm -f .git/FETCH_HEAD
      fmp@OPTIONS@ plan --against "$base" --exit-zero --out .fmp-plan/plan.txt --format markdown --max-size @MAX_SIZE@ \
        >".fmp-plan/@CLUSTER@-$CI_PIPELINE_ID.md"
  artifacts:
    when: always
    paths: [.fmp-plan/]
    expire_in: 1 week

# This job has the token, and reads only the plan.
fmp @CLUSTER@ comment:
  extends: .fmp @CLUSTER@
  stage: test
  needs: [fmp @CLUSTER@ plan]
  rules:
    # A merge train runs after the approval, so its plan must not replace the one that was reviewed.
    - if: >-
        $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID &&
        $CI_MERGE_REQUEST_EVENT_TYPE != "merge_train"
      when: always
  environment:
    name: fmp/comments
    action: prepare
  variables:
    GIT_STRATEGY: none
  script:
    - |
      commit=${CI_MERGE_REQUEST_SOURCE_BRANCH_SHA:-$CI_COMMIT_SHA}
      fmp@OPTIONS@ ci gitlab comment --number "$CI_MERGE_REQUEST_IID" --commit "$commit" ".fmp-plan/@CLUSTER@-$CI_PIPELINE_ID.md"

# These jobs have the key to the cluster, and read only files that were merged.
.fmp @CLUSTER@ cluster:
  extends: .fmp @CLUSTER@
  stage: deploy
  environment:
    name: fmp/clusters/@CLUSTER@
  # One job at a time.
  resource_group: fmp-@CLUSTER@
  timeout: 6h
  variables:
    # The history shows what was merged since the last apply.
    GIT_DEPTH: "0"
  script:
    - |
      if [ -n "$FMP_SSH_KEY" ]; then
        eval "$(ssh-agent -s)"
        # The next job of this runner may be that of a merge request.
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
      if [ "$CI_PIPELINE_SOURCE" = schedule ]; then
        fmp@OPTIONS@ ci gitlab drift
      else
        fmp@OPTIONS@ ci gitlab apply --approve="$FMP_APPROVE"
      fi

fmp @CLUSTER@ apply:
  extends: .fmp @CLUSTER@ cluster
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE != "schedule"

fmp @CLUSTER@ drift:
  extends: .fmp @CLUSTER@ cluster
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $CI_PIPELINE_SOURCE == "schedule"
  environment:
    name: fmp/clusters/@CLUSTER@
    action: verify
