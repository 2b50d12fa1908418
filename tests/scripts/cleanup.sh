# shellcheck shell=bash
# Stops every process that a test run has started. Silos leave their parent and its session, and Redis overwrites its environment, so
# these processes are recognized by a file that they inherit open.

# Marks all processes that this shell starts from now on, and stops them when the shell exits or is killed.
clean_up_on_exit() {
    if [ ! -d /proc/self/fd ]; then
        echo "this is not Linux, so an interrupted run can leave processes behind"
        return
    fi

    process_mark=$(mktemp -t multidc-test-run-XXXXXXXX)
    # No trap runs after kill -9, so a watchdog in its own session waits for the end of this shell.
    # shellcheck disable=SC2016 # the inner shell expands them
    setsid --fork bash -c 'source "$0"; tail --pid="$1" -f /dev/null; stop_marked "$2"' "${BASH_SOURCE[0]}" $$ "$process_mark" \
        </dev/null >/dev/null 2>&1
    # shellcheck disable=SC2034 # the trap uses it
    exec {mark_descriptor}<"$process_mark"
    trap 'exec {mark_descriptor}<&-; stop_marked "$process_mark"' EXIT
    # Bash would otherwise continue after Ctrl-C whenever the current command exits normally, as dotnet does.
    trap 'exit 130' INT
}

# Processes can exit during the search, which find reports as errors.
marked_processes() { { find /proc/[0-9]*/fd -maxdepth 1 -lname "*/${1##*/}*" 2>/dev/null || true; } | cut -d / -f 3 | sort -u; }

# namespaces_of PID...: the network namespaces of infra/local/local.sh in which these processes run, except for our own.
namespaces_of() {
    local namespace pid
    for namespace in /run/netns/multidc-*; do
        [ ! "$namespace" -ef /proc/self/ns/net ] || continue
        for pid; do
            [ ! "$namespace" -ef "/proc/$pid/ns/net" ] || echo "${namespace##*/}"
        done
    done | sort -u
}

# stop_marked FILE. It searches repeatedly, because a process can start another one just before it is killed.
stop_marked() {
    local pids namespaces attempt
    for ((attempt = 0; attempt < 100; attempt++)); do
        mapfile -t pids < <(marked_processes "$1")
        if [ ${#pids[@]} -eq 0 ]; then
            rm -f "$1"
            return 0
        fi

        namespaces=$(namespaces_of "${pids[@]}")
        kill -KILL "${pids[@]}" 2>/dev/null || true
        xargs -r -n 1 ip netns delete <<<"$namespaces" || echo "could not delete the network namespaces $namespaces" >&2
        sleep 0.1
    done
    echo "could not stop the processes ${pids[*]}" >&2
}
