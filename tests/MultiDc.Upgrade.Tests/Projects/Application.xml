<Project Sdk="Microsoft.NET.Sdk.Web">
  <!-- With this project, a test compiles a program of the manual against the built libraries of the previous release. -->
  <ItemGroup>
    <Reference Include="$(Libraries)/*.dll" Exclude="$(Libraries)/Libraries.dll" />
    <PackageReference Include="Microsoft.Orleans.Sdk" />
  </ItemGroup>
</Project>
