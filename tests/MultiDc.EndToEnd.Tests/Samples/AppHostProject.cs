namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>An Aspire app host in a temporary folder, which uses the projects of this repository as they are built.</summary>
internal sealed class AppHostProject : IDisposable
{
    public const string Assembly = "bin/Release/net11.0/host.dll";

    private readonly TemporaryFolder folder = new();

    /// <param name="program">The text of its <c>Program.cs</c>.</param>
    /// <param name="package">The package of Aspire that it needs besides the one for Orleans.</param>
    public Task BuildAsync(string program, string package)
    {
        folder.File("Program.cs", program);
        folder.File("host.csproj", $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Path>$(Path):$(NetCoreRoot)</Path>
              </PropertyGroup>
              <ItemGroup>
                <AssemblyMetadata Include="AppHostProjectPath" Value="$(MSBuildProjectDirectory)" />
                <PackageReference Include="{package};Aspire.Hosting.Orleans" Version="17.0.0" />
                <ProjectReference Include="{ProjectOf("Aspire.Hosting")};{ProjectOf("Client")}" IsAspireProjectResource="false" />
              </ItemGroup>
            </Project>
            """);
        return RunAsync(TestProcess.Dotnet, "build", "-c", "Release", "--no-dependencies", "-nodeReuse:false");
    }

    public string File(string name) => folder.File(name);

    /// <summary>Runs a program in the project's folder, and returns its output. It must succeed.</summary>
    public async Task<string> RunAsync(string program, params string[] arguments) =>
        (await new TestProcess(program, arguments) { Folder = folder.Path }.RunAsync()).EnsureSuccess().Output;

    public void Dispose() => folder.Dispose();

    private static string ProjectOf(string name) => Repository.PathOf($"src/MultiDc.{name}/MultiDc.{name}.csproj");
}
