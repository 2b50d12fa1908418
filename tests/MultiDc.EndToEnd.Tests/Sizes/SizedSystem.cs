using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using MultiDc.Client;
using MultiDc.Trials.Launching;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>Three datacenters of one <c>multidc run</c> each. They have their defaults, except for the variables (NAME=VALUE).</summary>
internal sealed class SizedSystem : IAsyncDisposable
{
    public const string Keyspace = "default";

    private readonly long startedAt = Stopwatch.GetTimestamp();
    private readonly TemporaryFolder folder = new();
    private readonly HttpClient http = new();
    private readonly Dictionary<string, int> webPorts;
    private readonly ITestOutputHelper output;
    private readonly string[] variables;
    private readonly SiloLauncher launcher;
    private IMultiDcConnection? client;
    private long endedPeakBytes;

    public SizedSystem(ITestOutputHelper output, int shards, params string[] variables)
        : this(output, ["dc1", "dc2", "dc3"], shards, variables)
    {
    }

    public SizedSystem(ITestOutputHelper output, string[] datacenters, int shards, params string[] variables)
    {
        (this.output, this.variables, launcher) = (output, variables, new(folder.Path, "sizes", datacenters));
        launcher.Configure([Keyspace], shards);
        var taken = Silos.SelectMany(static silo => new[] { silo.GatewayPort, silo.SiloPort });
        webPorts = datacenters.Zip(LoopbackPorts.Find(3 * datacenters.Length).Except(taken)).ToDictionary();
    }

    /// <summary>Further settings (Section:Key=Value) of the silos that start from now on.</summary>
    public string[] Settings { get; set; } = [];

    public Dictionary<string, string?> CommandEnvironment { get; } = [];

    public IReadOnlyList<SiloProcess> Silos => launcher.Silos;

    /// <summary>A client in the first datacenter.</summary>
    public IMultiDcClient Client => client ?? throw new InvalidOperationException("the system is not founded");

    /// <summary>The most memory that any process of a silo has had resident.</summary>
    public long PeakResidentBytes => Math.Max(endedPeakBytes, Silos.Max(PeakOf));

    /// <summary>How many snapshots of the keyspace all silos have begun to send.</summary>
    public int SnapshotsBegun => Silos.SelectMany(static silo => File.ReadLines(silo.LogFile)).Count(static line =>
        line.Contains($"Replica {Keyspace}/", StringComparison.Ordinal) && line.Contains(" sends ", StringComparison.Ordinal)
        && line.Contains("a snapshot up to", StringComparison.Ordinal));

    public string ClientConfigurationOf(string datacenter) => launcher.ClientConfigurationOf(datacenter);

    public void Tell(string what) => output.WriteLine($"[{Stopwatch.GetElapsedTime(startedAt).TotalSeconds,7:0.0} s] {what}");

    public async Task FoundAsync(params string[] clientSettings)
    {
        await Task.WhenAll(Silos.Select(StartAsync));
        await (Silos.Count > 1 ? UntilSafeAsync() : Task.CompletedTask);
        client = await MultiDcConnection.ConnectAsync(
            new ConfigurationBuilder().AddJsonFile(launcher.ClientConfigurationOf("dc1")).AddCommandLine(clientSettings).Build());
    }

    public async Task StartAsync(SiloProcess silo)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        Tell($"{silo.Name} starts");
        silo.Start(
        [
            "env", .. variables, "dotnet", HostProcess.HostAssembly, "run", "--web", $"127.0.0.1:{webPorts[silo.Name]}",
            .. Settings.SelectMany(static setting => new[] { "--set", setting }), "--config",
        ]);
        await silo.HearAsync("serves on gateway", limit.Token);
        using var process = Process.GetProcessById(silo.Id!.Value);
        Tell($"{silo.Name} serves, after {process.TotalProcessorTime.TotalSeconds:0.0} s of processor time");
    }

    public async Task EndAsync(SiloProcess silo, string signal)
    {
        endedPeakBytes = PeakResidentBytes;
        await TestProcess.SignalAsync(silo.Id!.Value, signal);
        Assert.True(await silo.WaitForExitAsync() == 0 || signal == "KILL", silo.DescribeExit());
        Tell($"{silo.Name} has ended by {signal}");
    }

    public async Task UntilSafeAsync()
    {
        await RunAsync("status", "--wait", "safe", "--timeout", "900");
        Tell("safe");
    }

    public async Task LoadAsync(Rows rows, params string[] options)
    {
        var file = folder.File("rows.csv");
        rows.WriteCsv(file);
        var loadingFrom = Stopwatch.GetTimestamp();
        await RunAsync(["load", file, "--key", "key", "--value", "value", .. options]);
        Tell($"{rows.Count} rows are loaded, {rows.Count / Stopwatch.GetElapsedTime(loadingFrom).TotalSeconds:0} a second");
        File.Delete(file);
    }

    /// <summary>Runs a command that must succeed.</summary>
    public async Task<string> RunAsync(params string[] command)
    {
        string[] arguments = [HostProcess.HostAssembly, .. command, "--config", launcher.ClientConfigurationOf("dc1")];
        return (await new TestProcess("dotnet", arguments) { Limit = TimeSpan.FromHours(2), Environment = CommandEnvironment }.RunAsync())
            .EnsureSuccess().Output;
    }

    /// <summary>Runs a command that must succeed, and whose output is too large for memory.</summary>
    public async Task RunIntoAsync(string file, params string[] command)
    {
        string[] arguments =
        [
            "-c", "exec dotnet \"$@\" >\"$0\"", file, HostProcess.HostAssembly, .. command,
            "--config", launcher.ClientConfigurationOf("dc1"),
        ];
        (await new TestProcess("sh", arguments) { Limit = TimeSpan.FromHours(2), Environment = CommandEnvironment }.RunAsync())
            .EnsureSuccess();
    }

    /// <summary>A leader that follows the load raises its term too, and would count as an election.</summary>
    public async Task PinLeadersAsync() =>
        Assert.IsAssignableFrom<Applied>(await Client.AlterKeyspaceAsync(Keyspace, new() { LeaderPolicy = Ring.LeaderPolicy.Stay }));

    /// <summary>The sum of the terms of all shards. Each election raises it.</summary>
    public async Task<long> SumTermsAsync() => (await Client.GetStatusAsync())
        .GroupBy(static status => status.Replica.Split('@')[0])
        .Sum(static shard => (long)shard.Max(static status => status.Term));

    /// <summary>The bytes of all Raft messages that the other silos have sent to this one since they started.</summary>
    public async Task<long> BytesSentToAsync(SiloProcess silo)
    {
        var pages = await Task.WhenAll(Silos.Where(other => other != silo)
            .Select(other => http.GetStringAsync(new Uri($"http://127.0.0.1:{webPorts[other.Name]}/metrics"))));
        return (long)pages.SelectMany(static page => page.Split('\n'))
            .Where(line => line.StartsWith("multidc_transport_sent_bytes_total", StringComparison.Ordinal)
                && line.Contains($"\"{silo.Datacenter}\"", StringComparison.Ordinal))
            .Sum(static line => double.Parse(line.Split("} ")[1].Split(' ')[0], CultureInfo.InvariantCulture));
    }

    /// <summary>The sum of a silo's series with this Prometheus name.</summary>
    public async Task<double> ReadMetricAsync(SiloProcess silo, string name)
    {
        var page = await http.GetStringAsync(new Uri($"http://127.0.0.1:{webPorts[silo.Name]}/metrics"));
        return page.Split('\n').Where(line => line.Split('{', ' ')[0] == name)
            .Sum(static line => double.Parse(line[(line.LastIndexOf('}') + 1)..].Split(' ')[1], CultureInfo.InvariantCulture));
    }

    /// <summary>The stores are too large to keep. The end of each log goes into the test's output.</summary>
    public async ValueTask DisposeAsync()
    {
        launcher.Dispose();
        http.Dispose();
        foreach (var silo in Silos)
        {
            output.WriteLine($"The log of {silo.Name}:\n{string.Join('\n', File.ReadLines(silo.LogFile).TakeLast(100))}");
        }

        folder.Dispose();
        await (client?.DisposeAsync() ?? default);
    }

    private static long PeakOf(SiloProcess silo)
    {
        Assert.True(silo.IsRunning, $"{silo.Name} has ended by itself");
        using var process = Process.GetProcessById(silo.Id!.Value);
        return process.PeakWorkingSet64;
    }
}
