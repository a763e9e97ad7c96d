#!/usr/bin/env bash
# Validates a manifest against the schemas of an old and a new Kubernetes, without a cluster.
#
#   deploy/check-kubernetes.sh [FILE]
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
file=${1:-$here/kubernetes.yaml}
tools=$("$here/python-env.sh" kubernetes "$here/kubernetes-requirements.txt")

for version in 1.27 1.37; do
    # An unknown kind is only a warning to the tool, so any output counts as a failure.
    if ! said=$("$tools/bin/kubernetes-validate" --strict --quiet -k "$version" "$file" 2>&1) || [[ -n $said ]]; then
        echo "$said" >&2
        exit 1
    fi
    echo "$file is valid for Kubernetes $version"
done
