#!/usr/bin/env bash
# Checks the shell scripts of the tree and deploy/vicinal.service: the unit by
# systemd-analyze, and that it permits what a server calls, as strace shows it, where these
# are installed. Usage: deploy/check-unit.sh VICINAL
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
binary=${1:?usage: deploy/check-unit.sh VICINAL, the built binary}
# systemd's scale from 0 (walled in) to 10; the flag takes tenths. It was 1.2 when
# the unit was written, and 1.4 with what GPUs need; what raises it needs a reason.
exposure_max_tenths=15

say() { printf 'unit: %s\n' "$*"; }
fail() { printf 'unit: %s\n' "$*" >&2; exit 1; }

scratch=$(mktemp -d)
server=
clean_up() {
    if [[ -n $server ]]; then kill -KILL "$server" 2>/dev/null || true; fi
    rm -rf "$scratch"
}
trap clean_up EXIT

check_scripts() {
    local script scripts
    mapfile -t scripts < <(find . \( -name .git -o -name target -o -name node_modules \) -prune \
        -o -type f \( -name '*.sh' -o -path ./.ci/run \) -print | sort)
    for script in "${scripts[@]}"; do
        bash -n "$script" || fail "$script is not valid bash"
        [[ -x $script ]] || fail "$script is not executable: chmod +x $script"
    done
    say "${#scripts[@]} scripts parse"
    if command -v shellcheck >/dev/null; then
        shellcheck "${scripts[@]}" || fail "shellcheck found something, see above"
        say "shellcheck is content"
    fi
}

# Checks the unit as it lies in $scratch, which is $1.
check_unit() {
    local findings version rating
    findings=$(systemd-analyze verify "$scratch/vicinal.service" 2>&1 | grep -F vicinal || true)
    [[ -z $findings ]] || fail "systemd-analyze verify of $1: $findings"
    say "systemd-analyze verify is content with $1"
    version=$(systemd-analyze --version | awk 'NR == 1 {print $2}')
    if ((${version%%[^0-9]*} < 250)); then
        echo "SKIPPED the exposure of the unit: systemd $version cannot rate a file"
    elif rating=$(systemd-analyze security --offline=true --no-pager \
        --threshold="$exposure_max_tenths" "$scratch/vicinal.service" 2>&1); then
        say "${rating##*→ }"
    else
        printf '%s\n' "$rating" | grep -E '^✗|Overall|nknown|nvalid' >&2 || true
        fail "systemd-analyze security failed or $1 is more exposed than $exposure_max_tenths tenths"
    fi
}

# The system calls that names and groups of systemd's stand for, one a line.
calls_of() {
    local word words
    for word; do
        if [[ $word != @* ]]; then
            printf '%s\n' "$word"
            continue
        fi
        read -r -d '' -a words < <(systemd-analyze syscall-filter "$word" | sed -e 1d -e 's/#.*//') || true
        calls_of "${words[@]}"
    done
}

# The system calls that the unit permits, one a line.
permitted_calls() {
    local line words allowed=(@default) denied=()
    while read -r line; do
        read -r -a words <<<"${line#\~}"
        if [[ $line == \~* ]]; then denied+=("${words[@]}"); else allowed+=("${words[@]}"); fi
    done < <(sed -n 's/^SystemCallFilter=//p' deploy/vicinal.service)
    comm -23 <(calls_of "${allowed[@]}" | sort -u) <(calls_of "${denied[@]}" | sort -u)
}

# Waits up to a minute for a command to succeed.
wait_for() {
    local waited
    for ((waited = 0; waited < 300; waited++)); do
        if "$@"; then return 0; fi
        kill -0 "$server" 2>/dev/null || return 1
        sleep 0.2
    done
    return 1
}

# Has a server do a little of everything, and looks for calls that the unit refuses.
check_calls() {
    local permitted address refused code=0 waited log="$scratch/log" data="$scratch/data"
    if ! command -v strace >/dev/null || ! strace -qq -o /dev/null true 2>/dev/null; then
        echo "SKIPPED the system calls of the unit: strace is not installed or may not trace"
        return
    fi
    # A name that this machine's processor does not have is none to strace either.
    permitted=$(permitted_calls | sed 's/^/?/' | paste -s -d ,)
    env -i HOME=/ "VICINAL_STORAGE__DIRECTORY=$data" VICINAL_STORAGE__DISK_RESERVE_BYTES=0 \
        VICINAL_SERVER__ADDRESS=127.0.0.1:0 VICINAL_HTTP__ADDRESS=127.0.0.1:0 \
        strace -D -f -q --seccomp-bpf -o "$scratch/calls" -e signal=none -e "trace=!$permitted" \
        "$binary" serve >"$log" 2>&1 &
    server=$!
    wait_for grep -q '(gRPC)' "$log" || fail "the server did not start: $(tail -n 5 "$log")"
    address=$(sed -n 's/.*serves \([^ ]*\) (gRPC).*/\1/p' "$log")
    client() {
        env -i HOME=/ "$binary" "$@" --address "$address" >"$scratch/out" 2>&1 \
            || fail "vicinal $1: $(tail -n 5 "$scratch/out")"
    }
    client import -c words --metric cosine --wait-indexed tests/data/wordnet10k.parquet
    client search -c words --id 42 -k 5
    client snapshot create -c words
    # The machine is measured in the background.
    wait_for test -e "$data/MACHINE" || fail "the machine was not measured: $(tail -n 5 "$log")"
    kill -TERM "$server"
    wait "$server" || code=$?
    # What strace writes last may come after the server's end.
    for ((waited = 0; waited < 100; waited++)); do
        if grep -q "^$server .*+++ exited" "$scratch/calls"; then break; fi
        sleep 0.1
    done
    server=
    ((waited < 100)) || fail "strace did not tell of the server's end"
    ((code == 0)) || fail "after SIGTERM the server ended with $code: $(tail -n 5 "$log")"
    refused=$(sed -En 's/^[0-9]+ +([a-z0-9_]+)\(.*/\1/p' "$scratch/calls" | sort -u | paste -s -d ' ')
    [[ -z $refused ]] || fail "the server calls what SystemCallFilter= of the unit refuses: $refused"
    say "permits all system calls of a server at work"
}

# CUDA makes its device files by a setuid tool, which the service cannot run. A command with
# `+` can, but the policy for devices holds for it, too.
check_device_files() {
    grep -q '^ExecStartPre=-+.*/nvidia-modprobe .*-u' deploy/vicinal-gpu.conf \
        || fail "nothing in deploy/vicinal-gpu.conf makes /dev/nvidia-uvm"
    grep -q '^DeviceAllow=char-nvidia\* rwm$' deploy/vicinal-gpu.conf \
        || fail "deploy/vicinal-gpu.conf does not allow making device files"
    say "the drop-in for GPUs makes their device files"
}

check_scripts
check_device_files
if ! command -v systemd-analyze >/dev/null; then
    echo "SKIPPED the unit: systemd-analyze is not installed"
    exit 0
fi
[[ -x $binary ]] || fail "$binary is not there: make build"
binary=$(realpath "$binary")
# verify wants the command of the unit to exist: name the one that was built.
sed "s#^ExecStart=/usr/bin/vicinal#ExecStart=$binary#" deploy/vicinal.service >"$scratch/vicinal.service"
check_unit "the unit"
install -D -m 0644 deploy/vicinal-gpu.conf "$scratch/vicinal.service.d/gpu.conf"
check_unit "the unit for GPUs"
check_calls
