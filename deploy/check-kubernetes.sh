#!/usr/bin/env bash
# Checks the Helm chart without a Kubernetes, or writes deploy/kubernetes.yaml from it.
#
#   deploy/check-kubernetes.sh PROGRAM    the Python module must lie beside it
#   deploy/check-kubernetes.sh --write
#
# It installs Helm from conda-forge into the target folder, unless HELM names a program.
set -euo pipefail
program=$(realpath -m -- "${1:?give the program vicinal, or --write}")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

version=4.2.0
home=$(realpath -m "${CARGO_TARGET_DIR:-target}/helm-$version")
if [[ -z ${HELM:-} && ! -x $home/bin/helm ]]; then
    command -v micromamba >/dev/null || { echo "install micromamba, or name Helm $version in HELM" >&2; exit 1; }
    micromamba create --yes --quiet --prefix "$home" --override-channels --channel conda-forge "kubernetes-helm=$version"
fi
export HELM=${HELM:-$home/bin/helm} PYTHONDONTWRITEBYTECODE=1

# shellcheck disable=SC2016
file='# Made from deploy/chart by `make kubernetes`. docs/kubernetes.md shows the Secrets that it needs.'
file+=$'\n'$("$HELM" template vicinal deploy/chart --kube-version 1.27.0 | sed '/^# Source:/d; /^$/d')
if [[ $1 == --write ]]; then
    echo "$file" >deploy/kubernetes.yaml
    exit
fi
diff deploy/kubernetes.yaml - <<<"$file" || { echo 'deploy/kubernetes.yaml is stale: make kubernetes' >&2; exit 1; }

python=$(deploy/python-env.sh kubernetes deploy/kubernetes-requirements.txt)/bin/python
"$python" deploy/check_chart.py "$program" objects

# With a network and an /etc/hosts of their own, the servers keep the chart's names and ports.
apart=(unshare --net --mount --map-root-user)
if ! "${apart[@]}" true; then
    echo 'SKIPPED the chart with real servers: this machine allows no namespaces'
    exit
fi
"${apart[@]}" "$python" deploy/check_chart.py "$program" servers
