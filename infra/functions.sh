# shellcheck shell=bash
# What the scripts of this repository share. A script that users copy alone to a server does not use this file.

# Tells of progress, apart from the results. A script whose progress is its result defines its own.
say() { printf '%s\n' "$*" >&2; }

# die EXIT_CODE MESSAGE...
die() {
    printf '%s: %s\n' "${0##*/}" "${*:2}" >&2
    exit "$1"
}

# is_one_of NAME CHOICE...
is_one_of() {
    local each
    for each in "${@:2}"; do [ "$each" != "$1" ] || return 0; done
    return 1
}
