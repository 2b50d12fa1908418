<Project Sdk="Microsoft.NET.Sdk">
  <!-- prepare.sh puts this project into a release. One build then makes its silo, and collects the libraries that an application has. -->
  <PropertyGroup>
    <CopyLocalLockFileAssemblies>true</CopyLocalLockFileAssemblies>
  </PropertyGroup>
  <ItemGroup>
    <ProjectReference Include="../../src/MultiDc.Host/MultiDc.Host.csproj" ReferenceOutputAssembly="false" Private="false" />
    <!-- A pattern finds nothing in a release that lacks the project. -->
    <ProjectReference Include="../../src/MultiDc.Client/*.csproj;../../src/MultiDc.Linearizability/*.csproj" />
    <ProjectReference Include="../../src/MultiDc.AspNetCore/*.csproj;../../src/MultiDc.OrleansProviders/*.csproj" />
    <ProjectReference Include="../../src/MultiDc.Orleans/*.csproj" />
    <ProjectReference Include="../MultiDc.Bank/*.csproj;../../src/samples/MultiDc.Bank/*.csproj"
                      ReferenceOutputAssembly="false" Private="false" />
  </ItemGroup>
</Project>
