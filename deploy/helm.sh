#!/usr/bin/env bash
# Prints the path of Helm: the one that HELM names, or else one from conda-forge.
set -euo pipefail
[[ -z ${HELM:-} ]] || exec echo "$HELM"
folder=$("$(dirname "${BASH_SOURCE[0]}")/conda-env.sh" helm-4.2.0 kubernetes-helm=4.2.0)
echo "$folder/helm"
