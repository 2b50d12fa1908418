using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests.Manual;

/// <summary>All C# that the previous release showed its users compiles, unchanged, against today's public API.</summary>
[Trait("Group", "compatibility")]
public sealed class ManualCompilationTests(ITestOutputHelper output)
{
    private const string Template = "src/templates/multidc/MultiDcApp.1";

    [EarlierReleaseFact]
    public async Task Every_snippet_of_the_manual_compiles()
    {
        using var sources = new ReleasedSources();
        ManualPage[] pages = [.. sources.Pages.Where(static page => page.Snippets.Length > 0)];
        Assert.NotEmpty(pages);
        foreach (var page in pages)
        {
            sources.Write($"snippets/{page.Namespace}.cs", page.WrapSnippets());
        }

        sources.Write("snippets/SnippetContext.cs", ReleasedSources.ReadProjectFile("SnippetContext.cs"));
        sources.Write("snippets/snippets.csproj", ReleasedSources.ReadProjectFile("Snippets.xml"));
        await sources.BuildAsync("snippets");
        output.WriteLine($"{pages.Sum(static page => page.Snippets.Length)} snippets of {pages.Length} pages");
    }

    [EarlierReleaseFact]
    public async Task Every_complete_program_of_the_manual_compiles()
    {
        using var sources = new ReleasedSources();
        ManualProgram[] programs = [.. sources.Pages.SelectMany(static page => page.Programs).DistinctBy(static program => program.Code)];
        Assert.NotEmpty(programs);
        foreach (var (number, program) in programs.Index())
        {
            await sources.BuildAsync(program, $"program{number}");
        }
    }

    [EarlierReleaseFact]
    public async Task The_examples_of_the_API_reference_and_the_samples_compile()
    {
        using var sources = new ReleasedSources();
        var samples = Directory.GetDirectories(sources.PathOf("src/samples"));
        Assert.NotEmpty(samples);
        foreach (var project in samples.Append("tests/MultiDc.Examples"))
        {
            await sources.BuildAsync(project);
        }
    }

    [EarlierReleaseFact]
    public async Task The_template_compiles()
    {
        using var sources = new ReleasedSources();
        await sources.BuildAsync($"{Template}.Web");
        await sources.BuildAsync($"{Template}.Tests");

        // Aspire's SDK would download its orchestrator and dashboard, only to generate this class.
        var appHost = File.ReadAllText(sources.PathOf($"{Template}.AppHost/AppHost.cs"));
        sources.Write("apphost/Projects.cs", """
            global using Aspire.Hosting;
            global using Aspire.Hosting.ApplicationModel;
            namespace Projects;
            public sealed class Web : IProjectMetadata { public string ProjectPath => ""; }
            """);

        // Aspire needs later versions of some libraries than the repository pins.
        sources.Write("apphost/Directory.Build.targets", """
            <Project>
              <PropertyGroup><CentralPackageTransitivePinningEnabled>false</CentralPackageTransitivePinningEnabled></PropertyGroup>
            </Project>
            """);
        await sources.BuildAsync(new(appHost, "Microsoft.NET.Sdk", ["MultiDc.Aspire.Hosting"]), "apphost");
    }
}
