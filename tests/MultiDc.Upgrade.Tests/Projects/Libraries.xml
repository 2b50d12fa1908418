<Project Sdk="Microsoft.NET.Sdk">
  <!-- prepare.sh puts this project into a release. One build then makes its silo, and collects the libraries that an application has. -->
  <PropertyGroup>
    <CopyLocalLockFileAssemblies>true</CopyLocalLockFileAssemblies>
  </PropertyGroup>
  <ItemGroup>
    <ProjectReference Include="../../src/MultiDc.Host/MultiDc.Host.csproj" ReferenceOutputAssembly="false" Private="false" />
    <ProjectReference Include="../../src/MultiDc.AspNetCore/MultiDc.AspNetCore.csproj" />
    <ProjectReference Include="../../src/MultiDc.Linearizability/MultiDc.Linearizability.csproj" />
    <ProjectReference Include="../../src/MultiDc.Orleans/MultiDc.Orleans.csproj" />
    <!-- A pattern finds the bank in whichever folder the release has it. -->
    <ProjectReference Include="../MultiDc.Bank/*.csproj;../../src/samples/MultiDc.Bank/*.csproj"
                      ReferenceOutputAssembly="false" Private="false" />
  </ItemGroup>
</Project>
