<Project>
  <!-- The tests of the previous release's manual build with the settings of "dotnet new". They judge only errors. -->
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
    <RunAnalyzers>false</RunAnalyzers>
    <WarningLevel>0</WarningLevel>
  </PropertyGroup>
</Project>
