<Project Sdk="Microsoft.NET.Sdk">
  <!-- With this project, prepare.sh compiles MultiDc.Upgrade.Client against the built libraries of the previous release. -->
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
  </PropertyGroup>
  <ItemGroup>
    <FrameworkReference Include="Microsoft.AspNetCore.App" />
    <Reference Include="$(Libraries)/*.dll" Exclude="$(Libraries)/Libraries.dll" />
    <PackageReference Include="Microsoft.Orleans.CodeGenerator" Version="10.4.2" />
    <Using Include="Orleans;Orleans.Hosting;Orleans.Runtime" />
  </ItemGroup>
</Project>
