# shellcheck shell=bash disable=SC2154 # it shares variables with the script that includes it
# Programs of a later Debian release than the machine's. They are unpacked into the cache, and not installed.

debian_programs=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/debian

# has_version LEAST COMMAND...: whether the first version number that the command prints is at least LEAST.
has_version() { [[ $("${@:2}" 2>/dev/null) =~ [0-9]+\.[0-9]+\.[0-9]+ ]] && printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort -VC; }

# require_newer CONDITION WHAT PACKAGE...: makes the condition hold by changing the PATH, unless it holds already.
require_newer() {
    ! "$1" || return 0
    export PATH=$debian_programs:$PATH
    ! "$1" || return 0
    say "unpacking ${*:3} of Debian 14 to $debian_programs"
    unpack_programs "${@:3}" >&2 || say "the packages could not be unpacked"
    hash -r
    "$1" || die "$missing" "put $2 on the PATH"
}

# This uses the machine's Debian mirror with temporary package lists, so apt's own state does not change.
unpack_programs() (
    work=$(mktemp -d) && cd "$work" || exit
    trap 'rm -rf "$work"' EXIT
    # shellcheck disable=SC2016 # apt expands it
    mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -m 1 '/debian/$')
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $mirror forky main" >sources.list
    mkdir -p lists/partial
    # As root, apt downloads as this user.
    [ "$(id -u)" -ne 0 ] || chown _apt .
    apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists"
        -o "Dir::Cache=$work")
    "${apt[@]}" update && "${apt[@]}" download "$@" || exit
    for package in *.deb; do dpkg-deb --extract "$package" files || exit; done
    install -D --target-directory "$debian_programs" files/usr/*bin/*
)
