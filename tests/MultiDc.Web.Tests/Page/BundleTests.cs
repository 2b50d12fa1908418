using System.Security.Cryptography;
using MultiDc.Web.Console;

namespace MultiDc.Web.Tests.Page;

/// <summary>The console's bundle is committed, so that a build needs no Node.js. It must be what its sources make.</summary>
[Trait("Tier", "system")]
public sealed class BundleTests
{
    private static readonly string Sources = Repository.PathOf("src", "MultiDc.Web", "Console", "Page");

    [Fact]
    public void The_library_holds_the_bundle_and_nothing_else()
    {
        var files = Directory.GetFiles(Path.Combine(Sources, "Bundle")).Select(static file => Path.GetFileName(file));
        Assert.Equal(files.Order(), PageFile.All.Keys.Order());
        Assert.Equal(PageFile.All.Count, typeof(PageFile).Assembly.GetManifestResourceNames().Length);
    }

    [Fact]
    public void The_lock_file_names_no_registry() =>
        Assert.DoesNotContain("\"resolved\"", File.ReadAllText(Path.Combine(Sources, "package-lock.json")), StringComparison.Ordinal);

    [NpmFact]
    public async Task The_sources_pass_their_checks_and_make_the_committed_bundle()
    {
        // tests/run.sh has run the script before all tests.
        using var folder = new TemporaryFolder();
        var results = Environment.GetEnvironmentVariable("TEST_RESULTS");
        if (results is null || !Directory.Exists(Path.Combine(results, "Bundle")))
        {
            results = folder.Path;
            (await new TestProcess("bash", Repository.PathOf("tests/MultiDc.Web.Tests/prepare.sh"), results).RunAsync()).EnsureSuccess();
        }

        var (made, committed) = (DigestsOf(results), DigestsOf(Sources));
        var different = made.Except(committed).Concat(committed.Except(made)).Select(static file => file.Name).Distinct().ToArray();
        Assert.True(different.Length == 0, $"run 'npm run build' in {Sources}. These differ: {string.Join(", ", different)}");
    }

    private static (string Name, string Digest)[] DigestsOf(string page) =>
    [
        .. Directory.GetFiles(Path.Combine(page, "Bundle"))
            .Select(static file => (Path.GetFileName(file), Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file))))),
    ];
}

/// <summary>A test that needs npm and a Node.js that runs Vite; skipped, with the reason, where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NpmFactAttribute : FactAttribute
{
    private static readonly Version Oldest = new(26, 0);

    public NpmFactAttribute() => Skip =
        !OperatingSystem.IsWindows() && TestProcess.IsOnPath("npm") && TestProcess.IsOnPath("node") && AskNode() >= Oldest
            ? null : $"the console's page is built with npm and Node.js {Oldest} or later, on Linux or macOS";

    private static Version AskNode() =>
        Version.Parse(new TestProcess("node", "--version").Run().Output.Trim().TrimStart('v').Split('-')[0]);
}
