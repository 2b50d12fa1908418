using System.Diagnostics;
using System.Text.Json;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>A trial of infra/local/local.sh in a folder of its own; taken down when it is disposed.</summary>
internal sealed class LocalDatacenters(ITestOutputHelper? output) : IAsyncDisposable
{
    private static readonly string Script = Repository.PathOf("infra", "local", "local.sh");

    // Linux may share the processors out by sessions, and each silo has one. In the session of all other tests, a client would starve.
    private static readonly string[] OwnSession = OperatingSystem.IsLinux() ? ["setsid", "--wait"] : [];

    private readonly TemporaryFolder folder = new();

    /// <summary>Why there can be no namespaces and no WAN here; null when there can.</summary>
    public static string? NotPermitted { get; } =
        new TestProcess("bash", Script, "check").Run() is { ExitCode: not 0 } check ? check.Error.Trim() : null;

    /// <summary>The test that is told what is done. Null between the tests that share a trial.</summary>
    public ITestOutputHelper? Output { get; set; } = output;

    /// <summary>How long a verb or a drill may take.</summary>
    public TimeSpan Limit { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The trial's own folder.</summary>
    public string Folder => folder.File("run");

    /// <summary>Runs a verb that must succeed, and returns what it printed.</summary>
    public async Task<string> DoAsync(params string[] arguments) => (await TryAsync(arguments)).EnsureSuccess().Output;

    /// <summary>Runs a verb.</summary>
    public Task<ProcessResult> TryAsync(params string[] arguments) => RunAsync([.. OwnSession, "bash", Script, .. arguments]);

    /// <summary>Runs <c>multidc drill</c> in this trial, and returns its report. Its exit code must agree with the verdict.</summary>
    public async Task<JsonElement> DrillAsync(params string[] arguments)
    {
        var drill = await RunAsync(
            [.. OwnSession, "dotnet", HostProcess.HostAssembly, "drill", .. arguments, "--json", "--script", Script]);

        // The report of a run has only the first and last lines of a failure.
        var cause = drill.All[Math.Max(0, drill.All.IndexOf("multidc:", StringComparison.Ordinal))..];
        Assert.True(drill.ExitCode is 0 or 6, $"the drill ended with {drill.ExitCode}: {cause}");
        var report = JsonSerializer.Deserialize<JsonElement>(drill.Output);
        Assert.Equal(report.GetProperty("kept").GetBoolean() ? 0 : 6, drill.ExitCode);
        return report;
    }

    /// <summary>What <c>status --json</c> says.</summary>
    public async Task<JsonElement> StatusAsync() => JsonSerializer.Deserialize<JsonElement>(await DoAsync("status", "--json"));

    public async ValueTask DisposeAsync()
    {
        await DoAsync("down");
        folder.Dispose();
    }

    private async Task<ProcessResult> RunAsync(string[] command)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var process = new TestProcess(command[0], command[1..]) { Environment = { ["MULTIDC_LOCAL"] = Folder }, Limit = Limit };
        var result = await process.RunAsync();
        Output?.WriteLine($"[{Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0.0} s] {result}");
        return result;
    }
}

/// <summary>A test that needs network namespaces; skipped, with the reason, where they are not permitted.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class NamespacesFactAttribute : FactAttribute
{
    public NamespacesFactAttribute() => Skip = LocalDatacenters.NotPermitted;
}
