using System.Diagnostics;
using System.Security.Cryptography;
using MultiDc.Web.Console;
using MultiDc.Web.Tests.Metrics;

namespace MultiDc.Web.Tests.Page;

/// <summary>The console's bundle is committed, so that a build needs no Node.js. It must be what its sources make.</summary>
[Trait("Tier", "system")]
public sealed class BundleTests
{
    private static readonly string Sources = Path.Combine(MonitoringPageTests.FindRoot(), "src", "MultiDc.Web", "Console", "Page");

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
        var copy = Directory.CreateTempSubdirectory("multidc-page-").FullName;
        try
        {
            CopySources(Sources, copy);
            await RunNpmAsync(copy, "ci", "--include=dev", "--no-audit", "--no-fund", "--prefer-offline");
            await RunNpmAsync(copy, "run", "check");
            await RunNpmAsync(copy, "run", "build");
            var (made, committed) = (DigestsOf(copy), DigestsOf(Sources));
            var different = made.Except(committed).Concat(committed.Except(made)).Select(static file => file.Name).Distinct().ToArray();
            Assert.True(different.Length == 0, $"run 'npm run build' in {Sources}. These differ: {string.Join(", ", different)}");
        }
        finally
        {
            Directory.Delete(copy, recursive: true);
        }
    }

    private static (string Name, string Digest)[] DigestsOf(string page) =>
    [
        .. Directory.GetFiles(Path.Combine(page, "Bundle"))
            .Select(static file => (Path.GetFileName(file), Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file))))),
    ];

    private static void CopySources(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
        {
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
        }

        var folders = Directory.GetDirectories(from).Where(static one => Path.GetFileName(one) is not ("Bundle" or "node_modules"));
        foreach (var folder in folders)
        {
            CopySources(folder, Path.Combine(to, Path.GetFileName(folder)));
        }
    }

    private static async Task RunNpmAsync(string folder, params string[] arguments)
    {
        using var npm = Process.Start(new ProcessStartInfo("npm", arguments)
        {
            WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        await using var stop = patience.Token.Register(() => npm.Kill(entireProcessTree: true));
        var said = await Task.WhenAll(npm.StandardOutput.ReadToEndAsync(), npm.StandardError.ReadToEndAsync());
        await npm.WaitForExitAsync();
        Assert.True(npm.ExitCode == 0, $"npm {string.Join(' ', arguments)} has failed:\n{string.Concat(said)}");
    }
}

/// <summary>A test that needs npm and a Node.js that runs Vite; skipped, with the reason, where there is none.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NpmFactAttribute : FactAttribute
{
    private static readonly Version Oldest = new(20, 19);

    public NpmFactAttribute() => Skip = !OperatingSystem.IsWindows() && IsOnPath("npm") && IsOnPath("node") && AskNode() >= Oldest
        ? null : $"the console's page is built with npm and Node.js {Oldest} or later, on Linux or macOS";

    private static bool IsOnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Any(folder => File.Exists(Path.Combine(folder, program)));

    private static Version AskNode()
    {
        using var node = Process.Start(new ProcessStartInfo("node", "--version") { RedirectStandardOutput = true })!;
        return Version.Parse(node.StandardOutput.ReadToEnd().Trim().TrimStart('v').Split('-')[0]);
    }
}
