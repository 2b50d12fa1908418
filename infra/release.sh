#!/usr/bin/env bash
# Records a commit as a release and begins the next version. CONTRIBUTING.md describes the whole release process.
set -euo pipefail
# shellcheck source=infra/functions.sh
source "$(dirname "$0")/functions.sh"
cd "$(dirname "$0")/.."
export LC_ALL=C # API lists are sorted by ordinal.

readonly failed=1 wrong_usage=64 refused=65
readonly releases=tests/MultiDc.Upgrade.Tests/releases.txt kustomization=infra/deploy/base/kustomization.yaml
readonly frozen=tests/MultiDc.Upgrade.Tests/Frozen corpus=tests/MultiDc.StateCorpus
readonly protocol=src/MultiDc.Client/Abstractions/SiloProtocol.cs

usage() {
    cat <<'END'
usage: infra/release.sh [--no-pack] [--next VERSION] VERSION [COMMIT]

Records COMMIT (by default HEAD) as release VERSION. The script:
  - packs that commit into artifacts/VERSION
  - freezes the stores, backups and grain states that it writes, which every later release must open
  - marks its public API and command-line interface as shipped
  - adds its date and hash to CHANGELOG.md
  - registers it with the upgrade tests
  - begins the next version, whose silos run only beside this release
It does not commit, tag or publish anything.

  --no-pack        skip packing
  --next VERSION   the version to begin; by default, the next minor version

exit codes: 0 done; 1 packing or freezing failed; 64 wrong usage; 65 the release was refused. Unless it is 0, nothing has changed.
END
}

require_version() {
    local number='(0|[1-9][0-9]{0,3})'
    [[ $1 =~ ^$number\.$number\.$number$ ]] || die $wrong_usage "'$1' is not a version such as 1.2.0"
}

read_arguments() {
    local operands=() major minor
    pack=true next=
    while [ $# -gt 0 ]; do
        case $1 in
            -h | --help) usage && exit ;;
            --no-pack) pack=false ;;
            --next) require_version "${2:-}" && next=$2 && shift ;;
            -*) die $wrong_usage "there is no option '$1'; see --help" ;;
            *) operands+=("$1") ;;
        esac
        shift
    done
    is_one_of ${#operands[@]} 1 2 || { usage >&2 && exit $wrong_usage; }

    version=${operands[0]} revision=${operands[1]-HEAD}
    require_version "$version"
    IFS=. read -r major minor _ <<<"$version"
    next=${next:-$major.$((minor + 1)).0}
    printf '%s\n' "$version" "$next" | sort -CuV || die $wrong_usage "the next version, $next, must be later than $version"
}

version_at() { git show "$1:Directory.Build.props" | sed -n 's|.*<Version>\(.*\)</Version>.*|\1|p'; }

check_release() {
    local each changed
    commit=$(git rev-parse --quiet --verify "$revision^{commit}") || die $refused "there is no commit '$revision'"
    git merge-base --is-ancestor "$commit" HEAD || die $refused "$revision is not in the history of the current branch"
    ! grep -q "^$pattern " $releases || die $refused "$version has already been released; see $releases"
    for each in "$revision" HEAD; do
        [ "$(version_at "$each")" = "$version" ] || die $refused "$each has version '$(version_at "$each")', not $version"
    done
    grep -qx "## $pattern" CHANGELOG.md || die $refused "CHANGELOG.md has no heading '## $version'"
    grep -q "newTag: \"$pattern\"" $kustomization || die $refused "$kustomization does not use the image tag $version"
    changed=$(git status --porcelain -- Directory.Build.props CHANGELOG.md $releases $kustomization $protocol \
        '*.Shipped.txt' '*.Unshipped.txt' '*packages.lock.json')
    [ -z "$changed" ] || die $refused "commit these files first, because the release changes them:"$'\n'"$changed"
    ! $pack || [ ! -e "artifacts/$version" ] || die $refused "artifacts/$version already exists; delete it, or use --no-pack"
}

# Saves its input as the new content of a file. The repository changes only after every step has succeeded.
stage() {
    mkdir -p "$work/staged/$(dirname "$1")"
    cat >"$work/staged/$1"
}

# interface_at COMMIT SHIPPED UNSHIPPED prints the whole interface at that commit.
interface_at() {
    { git show "$1:$2" && echo && git show "$1:$3"; } | awk '
        /^#/ || !NF { next }
        sub(/^\*REMOVED\*/, "") { removed[$0]; next }
        { listed[$0] }
        END { for (line in listed) if (!(line in removed)) print line }' | sort
}

# Whatever was added or removed after the released commit stays unshipped.
ship_interfaces() {
    local shipped unshipped
    git ls-files '*.Shipped.txt' | while read -r shipped; do
        [ -n "$(git ls-tree "$commit" -- "$shipped")" ] || continue
        unshipped=${shipped%.Shipped.txt}.Unshipped.txt
        interface_at "$commit" "$shipped" "$unshipped" >"$work/released"
        interface_at HEAD "$shipped" "$unshipped" >"$work/current"
        sed -n '/^#/p' "$shipped" | cat - "$work/released" | stage "$shipped"
        {
            sed -n '/^#/p' "$unshipped"
            comm -23 "$work/released" "$work/current" | sed 's/^/*REMOVED*/'
            comm -13 "$work/released" "$work/current"
        } | stage "$unshipped"
    done
}

date_changelog() {
    awk -v version="$version" -v upcoming="$next" -v date="$(git show -s --format=%cs "$commit")" -v commit="${commit:0:8}" '
        $0 == "## " version {
            print "## " upcoming "\n\nNot released yet. `multidc --version` prints the version of your build.\n"
            print $0 "\n\nReleased on " date " from commit " commit ".\n"
            below_heading = 1
            next
        }
        below_heading && (!NF || /^Not released yet/) { next }
        { below_heading = 0; print }' CHANGELOG.md | stage CHANGELOG.md
}

register_release() { echo "$version $commit" | cat $releases - | stage $releases; }

begin_next_version() {
    local file
    sed -E "/^(version|appVersion):/s|$pattern|$next|" infra/deploy/chart/Chart.yaml | stage infra/deploy/chart/Chart.yaml
    sed "s|<Version>$pattern<|<Version>$next<|" Directory.Build.props | stage Directory.Build.props
    sed "s|newTag: \"$pattern\"|newTag: \"$next\"|" $kustomization | stage $kustomization
    # Lock files name the versions of referenced projects. Editing them needs no network, and cannot update any other package.
    git ls-files '*packages.lock.json' | while read -r file; do
        sed -E "s|(\"[Mm]ulti[Dd]c[^\"]*\": \"\[)$pattern,|\1$next,|" "$file" | stage "$file"
    done
}

# The next version runs only beside this release.
raise_protocol() {
    local current
    current=$(sed -n 's/.*const int Current = \([0-9]*\);.*/\1/p' $protocol)
    sed -E "s/(const int Current =) [0-9]+/\1 $((current + 1))/; s/(const int Minimum =) [0-9]+/\1 $current/
        s/(const string MinimumRelease =) \"[^\"]*\"/\1 \"$version\"/" $protocol | stage $protocol
}

pack_release() {
    "$work/source/infra/pack.sh" "$work/staged/artifacts/$version" >&2 || die $failed "packing failed, so nothing has changed"
}

freeze_release() {
    "$work/source/$frozen/freeze.sh" "$work/staged/$frozen/$version" >&2 || die $failed "freezing failed, so nothing has changed"
    bash "$work/source/$corpus/freeze.sh" "$version" "$work/staged/$corpus/Frozen" >&2 ||
        die $failed "freezing failed, so nothing has changed"
}

clean_up() {
    [ ! -d "$work/source" ] || git worktree remove --force "$work/source"
    rm -rf "$work"
}

read_arguments "$@"
readonly pattern=${version//./\\.}
check_release

work=$(mktemp -d)
trap clean_up EXIT
ship_interfaces
date_changelog
register_release
begin_next_version
raise_protocol
git worktree add --quiet --detach "$work/source" "$commit"
if $pack; then pack_release; fi
freeze_release
cp -R "$work/staged/." .

git diff --quiet "$commit" HEAD -- CHANGELOG.md ||
    say "CHANGELOG.md has changed since ${commit:0:8}. Move the entries about later changes from $version to $next."
if $pack; then echo "The packages are in artifacts/$version."; fi
cat <<END
Commit ${commit:0:8} is release $version, and the working tree is now $next. Review the changes, and then run:
  git add $frozen/$version $corpus/Frozen
  git commit -am "Release $version and begin $next"
  git tag v$version ${commit:0:8}
END
