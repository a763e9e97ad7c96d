#!/usr/bin/env bash
# Checks the alerts and the dashboard with promtool, and with a Prometheus that scrapes a server.
#
#   deploy/check-dashboards.sh PROGRAM
#
# Where Prometheus is missing, Debian's package is unpacked into cargo's target directory.
# Installing it would start a service.
set -euo pipefail
program=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/.."
folder=$(realpath -m "${CARGO_TARGET_DIR:-target}/prometheus")
PATH=$PATH:$folder/usr/bin

unpack() {
    local as_root=()
    ((EUID == 0)) || as_root=(sudo)
    echo "unpacking the package prometheus into $folder"
    rm -rf "$folder" "$folder.new"
    mkdir -p "$folder.new"
    (
        cd "$folder.new"
        # A new machine has no lists of packages yet.
        apt-get download -qq prometheus \
            || { "${as_root[@]}" apt-get update -qq && apt-get download -qq prometheus; }
        dpkg-deb --extract prometheus_*.deb .
        rm prometheus_*.deb
    )
    mv "$folder.new" "$folder"
}

if ! command -v prometheus >/dev/null || ! command -v promtool >/dev/null; then
    command -v apt-get >/dev/null || { echo 'install prometheus and promtool first' >&2; exit 1; }
    unpack
fi
promtool check rules deploy/prometheus/alerts.yaml
promtool test rules deploy/prometheus/alerts.test.yaml
python3 deploy/check_dashboards.py "$program"
