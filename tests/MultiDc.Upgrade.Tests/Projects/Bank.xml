<Project Sdk="Microsoft.NET.Sdk">
  <!-- With this project, a test compiles the sample bank against the built libraries of 0.3.0. -->
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
    <DefineConstants>RELEASE_0_3_0</DefineConstants>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="$(Sources)/*.cs" />
    <FrameworkReference Include="Microsoft.AspNetCore.App" />
    <Reference Include="$(Libraries)/MultiDc.*.dll" />
    <PackageReference Include="Microsoft.Orleans.Connections.Security" Version="10.4.2" />
    <PackageReference Include="Microsoft.Orleans.EventSourcing" Version="10.4.2" />
    <PackageReference Include="Microsoft.Orleans.Reminders" Version="10.4.2" />
    <PackageReference Include="Microsoft.Orleans.Server" Version="10.4.2" />
    <PackageReference Include="Microsoft.Orleans.Transactions" Version="10.4.2" />
    <PackageReference Include="System.IO.Hashing" Version="11.0.0" />
  </ItemGroup>
</Project>
