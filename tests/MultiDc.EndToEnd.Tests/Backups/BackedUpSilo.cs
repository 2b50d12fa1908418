using MultiDc.Backup.Tests.Buckets;
using MultiDc.Testing;
using MultiDc.Testing.Cluster;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Backups;

/// <summary>A development silo in a process of its own, which backs up to a server.</summary>
internal sealed class BackedUpSilo(BucketServer server, ITestOutputHelper output) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly TemporaryFolder folder = new();
    private readonly HttpClient http = new();
    private readonly int gatewayPort = TestPorts.Next();
    private readonly int webPort = TestPorts.Next();
    private RunningProcess? process;

    public string Log => process!.All;

    public async Task StartAsync()
    {
        string[] settings =
        [
            .. server.Settings, "MultiDc:Backup:PointEvery=500ms", "MultiDc:Backup:VerifyEvery=1s", $"Silo:GatewayPort={gatewayPort}",
            $"Silo:SiloPort={TestPorts.Next()}",
        ];
        var options = settings.SelectMany(static setting => new[] { "--set", setting });
        string[] run = [HostProcess.HostAssembly, "run", "--web", $"127.0.0.1:{webPort}", .. options];
        process = new TestProcess("dotnet", run) { Folder = folder.Path, Limit = TimeSpan.FromMinutes(20) }.Start();
        await process.WaitForLineAsync("serves on gateway");
    }

    public async Task StopAsync()
    {
        if (process is not null)
        {
            output.WriteLine(process.All);
            await process.DisposeAsync();
            process = null;
        }
    }

    /// <summary>Both silos must be stopped.</summary>
    public void CopyDisksTo(BackedUpSilo clone)
    {
        foreach (var file in Directory.EnumerateFiles(folder.Path, "*", SearchOption.AllDirectories))
        {
            var copy = Path.Combine(clone.folder.Path, Path.GetRelativePath(folder.Path, file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }
    }

    public Task<ProcessResult> TryAsync(params string[] command) =>
        HostProcess.RunAsync([.. command, "--gateway", $"dc1=127.0.0.1:{gatewayPort}", "--timeout", "60"]);

    public async Task<string> DoAsync(params string[] command) => (await TryAsync(command)).EnsureSuccess().Output;

    public Task<ProcessResult> TryRestoreAsync(params string[] options) =>
        TryAsync(["backup", "restore", server.AddressOf("shop"), .. server.Options, "--work-folder", folder.Path, .. options]);

    public Task UntilDoctorSaysAsync(string text) => Poll.UntilAsync(
        text, () => TryAsync("doctor", "--json"), said => said.Output.Contains(text, StringComparison.Ordinal), static said => said.All,
        Patience);

    /// <summary>Waits for a line of the page that Prometheus reads.</summary>
    public Task UntilMetricAsync(string name, string value) => Poll.UntilAsync(
        $"{name} {value}", () => http.GetStringAsync(new Uri($"http://127.0.0.1:{webPort}/metrics")),
        page => page.Split('\n').Any(line => line.StartsWith($"{name}{{", StringComparison.Ordinal) && line.Split(' ')[1] == value),
        page => string.Join('\n', page.Split('\n').Where(line => line.Contains(name, StringComparison.Ordinal))), Patience);

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        http.Dispose();
        folder.Dispose();
    }
}
