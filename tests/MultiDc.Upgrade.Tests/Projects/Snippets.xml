<Project Sdk="Microsoft.NET.Sdk.Web">
  <!-- With this project, a test compiles the snippets of the previous release's manual. It has the packages that their pages name. -->
  <PropertyGroup>
    <OutputType>Library</OutputType>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="MultiDc.AspNetCore" />
    <PackageReference Include="MultiDc.Backup" />
    <PackageReference Include="MultiDc.Client" />
    <PackageReference Include="MultiDc.Consul" />
    <PackageReference Include="MultiDc.Medallion" />
    <PackageReference Include="MultiDc.Migration" />
    <PackageReference Include="MultiDc.Orleans" />
    <PackageReference Include="MultiDc.OrleansProviders" />
    <PackageReference Include="MultiDc.OrleansStreams" />
    <PackageReference Include="MultiDc.Server" />
    <PackageReference Include="MultiDc.Storage.Postgres" />
    <PackageReference Include="MultiDc.TestingHost" />
    <PackageReference Include="MultiDc.Web" />
    <PackageReference Include="Microsoft.Extensions.ServiceDiscovery.Yarp" />
    <PackageReference Include="Microsoft.Extensions.TimeProvider.Testing" />
    <PackageReference Include="Microsoft.Orleans.Clustering.Redis" />
    <PackageReference Include="Microsoft.Orleans.Persistence.Redis" />
    <PackageReference Include="Microsoft.Orleans.Reminders.Redis" VersionOverride="$(OrleansVersions)" />
    <PackageReference Include="xunit" />
  </ItemGroup>
</Project>
