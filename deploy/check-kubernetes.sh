#!/usr/bin/env bash
# Checks the Helm chart, or writes deploy/kubernetes.yaml from it.
#
#   deploy/check-kubernetes.sh PROGRAM    the Python module must lie beside it
#   deploy/check-kubernetes.sh --package CHART.tgz
#   deploy/check-kubernetes.sh --write
#
# It installs Helm and Kubernetes from conda-forge into the target folder. Instead, HELM may name a program,
# and KUBERNETES a folder with etcd, kube-apiserver, kube-controller-manager and kubectl.
set -euo pipefail
program=$(realpath -m -- "${1:?give the program vicinal, or --write}")
package=${2:+$(realpath -e -- "$2")}
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Installs the chart into a real API server: all cases, or only the package that is named.
check_installs() {
    KUBERNETES=${KUBERNETES:-$(deploy/conda-env.sh kubernetes-1.34.3 etcd=3.4.16 kubernetes-server=1.34.3 kubernetes-client=1.34.3)}
    "$python" deploy/check_installs.py "$KUBERNETES" "$@"
}

HELM=$(deploy/helm.sh)
export HELM PYTHONDONTWRITEBYTECODE=1

# shellcheck disable=SC2016
file='# Made from deploy/chart by `make kubernetes`. docs/kubernetes.md shows the Secrets that it needs.'
file+=$'\n'$("$HELM" template vicinal deploy/chart --kube-version 1.27.0 | sed '/^# Source:/d; /^$/d')
if [[ $1 == --write ]]; then
    echo "$file" >deploy/kubernetes.yaml
    exit
fi
diff deploy/kubernetes.yaml - <<<"$file" || { echo 'deploy/kubernetes.yaml is stale: make kubernetes' >&2; exit 1; }

python=$(deploy/python-env.sh kubernetes deploy/kubernetes-requirements.txt)/bin/python
if [[ $1 == --package ]]; then
    check_installs "${package:?give the packaged chart}"
    exit
fi
"$python" deploy/check_chart.py "$program" objects
check_installs

# With a network and an /etc/hosts of their own, the servers keep the chart's names and ports.
apart=(unshare --net --mount --map-root-user)
if ! "${apart[@]}" true; then
    echo 'SKIPPED the chart with real servers: this machine allows no namespaces'
    exit
fi
"${apart[@]}" "$python" deploy/check_chart.py "$program" servers
