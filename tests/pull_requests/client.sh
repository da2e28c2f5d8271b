#!/usr/bin/env bash
# Stands in for `gh api` and `glab api`, with the flags that FMP uses. `scripts/full pipelines` runs the same tests with the real
# programs.
set -euo pipefail

if [[ ${0##*/} == gh ]]; then
    prefix=/ token="Authorization: token ${GH_TOKEN:?}"
else
    prefix=/api/v4/ token="Private-Token: ${GITLAB_TOKEN:?}"
fi
[[ $1 == api ]]
shift
method=GET body='' header='Accept: */*' paginate=false path=''
while [[ $# -gt 0 ]]; do
    case $1 in
    --method) method=$2 && shift ;;
    --header) header=$2 && shift ;;
    --input) body=$(cat -- "$2") && shift ;;
    --paginate) paginate=true ;;
    -*) echo "unknown flag: $1" >&2 && exit 1 ;;
    *) path=$prefix$1 ;;
    esac
    shift
done

export LC_ALL=C
while [[ -n $path ]]; do
    exec 3<>"/dev/tcp/127.0.0.1/${HTTP_PROXY##*:}"
    printf '%s %s HTTP/1.1\r\n%s\r\n%s\r\nContent-Length: %s\r\n\r\n%s' "$method" "$path" "$token" "$header" "${#body}" "$body" >&3
    read -r _ status _ <&3
    path=''
    while read -r line <&3 && [[ $line != $'\r' ]]; do
        if $paginate && [[ $line =~ ^Link:\ \<(.*)\> ]]; then path=${BASH_REMATCH[1]}; fi
    done
    cat <&3
    [[ $status == 2* ]] || { echo "HTTP $status" >&2 && exit 1; }
done
