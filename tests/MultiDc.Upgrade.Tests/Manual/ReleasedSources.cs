using System.Formats.Tar;
using System.Text.RegularExpressions;

namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>
/// The manual, samples and template of the previous release, in a temporary folder where their code is built as an application's is:
/// against the public API.
/// </summary>
internal sealed partial class ReleasedSources : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public ReleasedSources()
    {
        var archive = PathOf("sources.tar");
        new TestProcess(
            "git", "-C", Repository.Root, "archive", "--output", archive, Release.PreviousCommit,
            "README.md", "docs", "src/samples", "src/templates", "tests/MultiDc.Examples").Run().EnsureSuccess();
        TarFile.ExtractToDirectory(archive, folder.Path, overwriteFiles: false);
        File.Copy(Repository.PathOf("global.json"), PathOf("global.json"));
        File.Copy(Repository.PathOf("Directory.Packages.props"), PathOf("Directory.Packages.props"));
        Write("Directory.Build.props", ReadProjectFile("Defaults.xml"));

        // The changelog's upgrade step for .NET 11.
        const string Defaults = "src/templates/multidc/Directory.Build.props";
        Write(Defaults, File.ReadAllText(PathOf(Defaults)).Replace("net10.0", "net11.0", StringComparison.Ordinal));

        // This file has a placeholder for MultiDc's version, which only the template's package fills in.
        File.Delete(PathOf("src/templates/multidc/Directory.Packages.props"));
    }

    public IEnumerable<ManualPage> Pages => Directory.GetFiles(PathOf("docs"), "*.md", SearchOption.AllDirectories)
        .Select(path => Path.GetRelativePath(folder.Path, path)).Order(StringComparer.Ordinal).Append("README.md").Select(ReadPage);

    /// <summary>Reads a file of the folder <c>Projects</c>.</summary>
    public static string ReadProjectFile(string name) => Repository.Read($"tests/MultiDc.Upgrade.Tests/Projects/{name}");

    public string PathOf(string name) => folder.File(name);

    public ManualPage ReadPage(string name) => new(name, File.ReadAllText(PathOf(name)));

    public void Write(string name, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(name))!);
        File.WriteAllText(PathOf(name), text);
    }

    /// <summary>Builds a complete program against today's libraries, and returns the path of its assembly.</summary>
    public Task<string> BuildAsync(ManualProgram program, string name)
    {
        var references = string.Concat(program.Packages.Select(static package => $"""<PackageReference Include="{package}" />"""));
        Write($"{name}/Program.cs", program.Code);
        Write($"{name}/{name}.csproj", $"""
            <Project Sdk="{program.Sdk}">
              <PropertyGroup><OutputType>Exe</OutputType></PropertyGroup>
              <ItemGroup>{references}</ItemGroup>
            </Project>
            """);
        return BuildAsync(name);
    }

    /// <summary>Builds the project in a folder against today's libraries, and returns the path of its assembly.</summary>
    public Task<string> BuildAsync(string projectFolder)
    {
        var project = Directory.GetFiles(PathOf(projectFolder), "*.csproj").Single();
        File.WriteAllText(project, ReferenceToMultiDc().Replace(File.ReadAllText(project), static reference =>
        {
            var name = reference.Groups["name"].Value;
            return $"<ProjectReference Include=\"{Repository.PathOf("src", name, $"{name}.csproj")}\"";
        }));
        return CompileAsync(project);
    }

    /// <summary>Builds a complete program against the libraries of its own release, and returns the path of its assembly.</summary>
    public Task<string> BuildAsReleasedAsync(ManualProgram program, string name, Release release)
    {
        Write($"released/{name}/Program.cs", program.Code);
        Write($"released/{name}/{name}.csproj", ReadProjectFile("Application.xml"));
        return CompileAsync(PathOf($"released/{name}/{name}.csproj"), $"-p:Libraries={release.Libraries}");
    }

    public void Dispose() => folder.Dispose();

    // With --no-dependencies, nothing is built or restored in the clone, whose programs other tests are running.
    private static async Task<string> CompileAsync(string project, params string[] options)
    {
        string[] build = ["build", project, "-c", "Release", "--no-dependencies", "-nodeReuse:false", "-p:NuGetAudit=false", .. options];
        var built = await new TestProcess("dotnet", [.. build, "-target:Build", "-getProperty:TargetPath"]).RunAsync();
        return built.EnsureSuccess().Output.Trim();
    }

    // A package such as "MultiDc.Client", or a project such as "..\MultiDc.Client\MultiDc.Client.csproj".
    [GeneratedRegex(@"<(Package|Project)Reference Include=""([^""]*[\\/])?(?<name>MultiDc\.[\w.]+?)(\.csproj)?""")]
    private static partial Regex ReferenceToMultiDc();
}
