#!/usr/bin/env bash
# freeze-earlier.sh VERSION build|run: compiles MultiDc.Upgrade.Frozen against a release that prepare.sh has built, or freezes that release.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=tests/MultiDc.Upgrade.Tests
commit=$(awk -v version="$1" '$1 == version { print $2 }' $here/releases.txt)
built=${XDG_CACHE_HOME:-$HOME/.cache}/multidc/release-$1-${commit:0:8}
IFS=. read -r _ minor _ <<<"$1"
work=$built/freezing
[ "$2" = build ] || RELEASE=$work MINOR=$minor exec $here/Frozen/freeze.sh "$here/Frozen/$1"

rm -rf "$work"
mkdir -p "$work/source"
cp tests/MultiDc.Upgrade.Frozen/*.cs global.json "$work/source"
cat >"$work/source/MultiDc.Upgrade.Frozen.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
    <DefineConstants>$(seq -s ';' -f 'SINCE_0_%g' "$minor")</DefineConstants>
  </PropertyGroup>
  <ItemGroup>
    <FrameworkReference Include="Microsoft.AspNetCore.App" />
    <Reference Include="$built/libraries/*.dll" Exclude="$built/libraries/Libraries.dll" />
    <Reference Include="$built/bank/MultiDc.OrleansStreams.dll;$built/bank/Orleans.Streaming.dll" Condition="$minor > 4" />
    <PackageReference Include="Microsoft.Orleans.CodeGenerator" Version="10.4.2" Condition="$minor > 3" />
    <Using Include="Orleans;Orleans.Hosting;Orleans.Runtime" />
  </ItemGroup>
</Project>
END
dotnet build "$work/source" --configuration Release --verbosity quiet --output "$work/frozen" -p:NuGetAudit=false -p:RunAnalyzers=false
ln -s "$built/silo" "$work/silo"
git archive "$commit:infra" postgres | tar -x -C "$work"
