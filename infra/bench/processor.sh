#!/usr/bin/env bash
# The processor time of an application with the recommended setup, beside plain Orleans: see "processor.sh --help".
# shellcheck source-path=SCRIPTDIR
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)

# The exit codes of local.sh.
readonly wrong_usage=64 missing=69 broken=70 interrupted=130

source "$here/../functions.sh"
source "$here/../local/runtime.sh"

multidc=$root/src/MultiDc.Host/bin/Release/net11.0/multidc
comparison=$root/tests/MultiDc.Comparison/bin/Release/net11.0/MultiDc.Comparison
options=() build=1

usage() {
    cat <<'END'
usage: processor.sh [OPTION...]    measures an application's processor time with MultiDc and with plain Orleans, alternately; prints a table

  --cases "CASE..."                some of: local remote write activation; default: all
  --rounds N                       the number of measured turns; default: 5
  --comparison FILE                another build of tests/MultiDc.Comparison, or a script that runs it under a profiler
  --no-build                       use what is built

Each turn is printed on standard error. Nothing else should run on the machine. It uses the ports 11740 to 11749.

exit codes: 0 measured; 64 wrong option; 69 a program is missing; 70 something failed; 130 interrupted
END
}

take_down() {
    jobs -pr | xargs -r kill -KILL || true
    wait 2>/dev/null
    rm -rf "$folder"
}

while [ $# -gt 0 ]; do
    case $1 in
        --help | -h) usage && exit 0 ;;
        --no-build) build=0 && shift ;;
        --cases)
            read -ra cases <<<"${2:-}"
            [ ${#cases[@]} -gt 0 ] || die $wrong_usage "--cases needs at least one case"
            for each in "${cases[@]}"; do
                is_one_of "$each" local remote write activation || die $wrong_usage "'$each' is not a case"
            done

            options+=(--cases "${cases[@]}")
            shift 2
            ;;
        --rounds)
            [[ ${2:-} =~ ^[1-9][0-9]{0,2}$ ]] || die $wrong_usage "--rounds needs a whole number from 1 to 999"
            options+=("$1" "$2")
            shift 2
            ;;
        --comparison)
            [[ -f ${2:-} && -x $2 ]] || die $wrong_usage "--comparison needs an executable file"
            comparison=$(realpath "$2")
            shift 2
            ;;
        *) die $wrong_usage "'$1' is not an option; \"processor.sh --help\" lists them" ;;
    esac
done

[ $build -eq 0 ] ||
    dotnet build "$root/tests/MultiDc.Comparison" --configuration Release --verbosity quiet --nologo -p:RestoreLockedMode=true >&2 ||
    die $broken "the build failed"
[[ -x $comparison && -x $multidc ]] || die $missing "the programs are not built: leave out --no-build"

folder=$(mktemp -d)
system=$folder/system
trap 'exit $interrupted' INT TERM HUP
trap take_down EXIT

# The store's own time is not counted, so one server is enough.
say "starting MultiDc"
"$multidc" init "$system" dc1=127.0.0.1:11747 >/dev/null || die $broken "the system was not set up"
DOTNET_EnableDiagnostics=0 "$multidc" run --config "$system/dc1/appsettings.json" \
    --set Silo:SiloPort=11748 --set Web:Address=127.0.0.1:11749 >"$folder/silo.log" 2>&1 </dev/null &
"$multidc" app create processor --config "$system/admin.json" --timeout 1m >/dev/null ||
    die $broken "the application was not created: $(tail -n 15 "$folder/silo.log")"

# In the background, so that a signal ends the wait.
"$comparison" processor --settings "$system/apps/processor/dc1/multidc.json" "${options[@]}" &
wait $! || die $broken "the benchmark failed"
