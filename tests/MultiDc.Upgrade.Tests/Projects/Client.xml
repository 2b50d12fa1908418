<Project Sdk="Microsoft.NET.Sdk">
  <!-- With this project, prepare.sh compiles MultiDc.Upgrade.Client against the built libraries of a release. -->
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
  </PropertyGroup>
  <ItemGroup>
    <FrameworkReference Include="Microsoft.AspNetCore.App" />
    <Reference Include="$(Libraries)/*.dll" Exclude="$(Libraries)/Libraries.dll" />
    <Using Include="Orleans;Orleans.Hosting;Orleans.Runtime" />
  </ItemGroup>
  <!-- Since 0.5.0, the program also has grains that use streams. The release's sample bank has those libraries. -->
  <ItemGroup Condition="Exists('$(Libraries)/../bank/MultiDc.OrleansStreams.dll')">
    <Reference Include="$(Libraries)/../bank/MultiDc.OrleansStreams.dll;$(Libraries)/../bank/Orleans.Streaming.dll" />
    <PackageReference Include="Microsoft.Orleans.CodeGenerator" Version="10.4.2" />
  </ItemGroup>
</Project>
