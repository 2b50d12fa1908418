using System.Diagnostics;
using System.Reflection;

namespace MultiDc.Upgrade.Tests;

/// <summary>A built version of MultiDc: its silo and the program of <c>MultiDc.Upgrade.Client</c>, compiled against it.</summary>
/// <param name="Name">What to call it.</param>
/// <param name="Silo">The path of <c>multidc.dll</c>.</param>
/// <param name="Client">The path of the program.</param>
internal sealed record Release(string Name, string Silo, string Client)
{
    /// <summary>The first release.</summary>
    public const string First = "0.1.0";

    /// <summary>The last release.</summary>
    public const string Last = "0.2.0";

    private const string FirstCommit = "76d3855";

    private static readonly string Repository = Path.GetFullPath(
        typeof(Release).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(static a => a.Key == "Repository").Value!.Replace('\\', '/'));

    public static Release Today { get; } = new(
        "today's",
        Path.Combine(Repository, "src", "MultiDc.Host", "bin", "Release", "net10.0", "multidc.dll"),
        Path.Combine(Repository, "tests", "MultiDc.Upgrade.Client", "bin", "Release", "net10.0", "MultiDc.Upgrade.Client.dll"));

    /// <summary>Why release 0.1.0 cannot be built here; null when it can.</summary>
    public static string? NoHistory { get; } = Run("git", ["-C", Repository, "cat-file", "-e", $"{FirstCommit}^{{commit}}"]).ExitCode == 0
        ? null
        : "the history of this checkout does not reach back to release 0.1.0: fetch it whole (git fetch --unshallow)";

    /// <summary>A release from the repository's history. <c>prepare.sh</c> builds it, unless it has done so before.</summary>
    public static async Task<Release> EarlierAsync(string version)
    {
        var script = Path.Combine(Repository, "tests", "MultiDc.Upgrade.Tests", "prepare.sh");
        var (exitCode, output, error) = await Task.Run(() => Run("bash", [script, version]));
        Assert.True(exitCode == 0, $"{script} {version} ended with {exitCode}:\n{error}");
        var folder = output.TrimEnd('\n');
        return new(
            $"release {version}",
            Path.Combine(folder, "silo", "multidc.dll"),
            Path.Combine(folder, "client", "MultiDc.Upgrade.Client.dll"));
    }

    public override string ToString() => Name;

    private static (int ExitCode, string Output, string Error) Run(string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var error = process.StandardError.ReadToEndAsync();
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output, error.Result);
    }
}

/// <summary>A test that needs an earlier release; skipped, with the reason, where the history lacks it.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EarlierReleaseFactAttribute : FactAttribute
{
    public EarlierReleaseFactAttribute() => Skip = Release.NoHistory;
}
