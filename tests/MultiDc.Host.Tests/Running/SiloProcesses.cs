using MultiDc.Testing;
using MultiDc.Testing.Certificates;

namespace MultiDc.Host.Tests.Running;

/// <summary>Starts silos as processes with TLS and permissions, each with a wall clock that the test can step.</summary>
internal sealed class SiloProcesses(params string[] datacenters) : IAsyncDisposable
{
    public const string Key = "0123456789abcdef0123456789abcdef";

    private readonly TemporaryFolder folder = new();
    private readonly TestCertificates certificates = new("silos");
    private readonly Dictionary<string, FreePorts> ports = datacenters.ToDictionary(static name => name, static _ => FreePorts.Find());
    private readonly List<RunningProcess> started = [];

    /// <summary>If true, all silos form one Orleans cluster with the name of the first datacenter, through which commands go.</summary>
    public bool IsStretched { get; init; }

    private string Admin => field ??= certificates.OfClient("admin");

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(started.Select(static process => process.DisposeAsync().AsTask()));
        certificates.Dispose();
        folder.Dispose();
    }

    public async Task<string[]> StartRedisAsync()
    {
        var port = TestPorts.Next();
        started.Add(new TestProcess("redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--save", "").Start());
        await started[^1].WaitForLineAsync("Ready to accept");
        return ["Silo:Clustering=Redis", $"Silo:Redis=127.0.0.1:{port}"];
    }

    public RunningProcess Start(string datacenter, params string[] more)
    {
        string[] settings =
        [
            .. datacenters.Select(static (name, i) => $"MultiDc:Datacenters:{i}:Name={name}"),
            .. datacenters.Select((name, i) => IsStretched
                ? $"MultiDc:Datacenters:{i}:OrleansClusterId={datacenters[0]}"
                : $"MultiDc:Datacenters:{i}:Gateways:0=127.0.0.1:{ports[name].Gateway}"),
            $"MultiDc:Datacenter={datacenter}", $"MultiDc:SiloKey={Key}", "MultiDc:FoundingDelay=00:00:00",
            "MultiDc:TickInterval=00:00:00.050", "MultiDc:Access:Mode=Enforce", "MultiDc:Access:Administrators:0=admin",
            "MultiDc:AvoidDegradedSilos=false",
            $"MultiDc:Tls:CaFile={certificates.CaFile}", $"MultiDc:Tls:CertificateFile={certificates.OfSilos(datacenter)}", .. more,
        ];
        var clock = folder.File($"{datacenter}.clock");
        var silo = new TestProcess(
            TestProcess.Dotnet,
            [RealCommand.Assembly, "run", .. RunningSilo.Settings(ports[datacenter], folder.File(datacenter), settings)])
        {
            Folder = folder.Path,
            Limit = TimeSpan.FromMinutes(3),
            Environment = File.Exists(clock) ? FakeTime(clock) : [],
        };
        started.Add(silo.Start());
        return started[^1];
    }

    /// <summary>Settings with which a silo has other ports and another store.</summary>
    public string[] Elsewhere() =>
        [$"Silo:SiloPort={TestPorts.Next()}", $"Silo:GatewayPort={TestPorts.Next()}", $"MultiDc:DataFolder={folder.New()}"];

    /// <summary>Only silos that start after the first call have such a clock.</summary>
    public async Task SetClockAsync(string datacenter, int hoursAhead)
    {
        File.Move(folder.File("clock", $"{hoursAhead:+0;-0}h\n"), folder.File($"{datacenter}.clock"), overwrite: true);

        // libfaketime caches the offset until the next full second.
        await Task.Delay(TimeSpan.FromSeconds(1));
    }

    /// <summary>Runs a command as the administrator, who logs in at this datacenter.</summary>
    public Task<(int ExitCode, string Out, string Error)> TryAsync(string datacenter, params string[] command) => RealCommand.RunAsync(
        folder.Path,
        [
            .. command,
            .. datacenters.Take(IsStretched ? 1 : datacenters.Length)
                .SelectMany(name => new[] { "--gateway", $"{name}=127.0.0.1:{ports[name].Gateway}" }),
            "--datacenter", datacenter, "--ca", certificates.CaFile, "--identity", Admin, "--timeout", "90",
        ]);

    public async Task<string> RunAsync(string datacenter, params string[] command)
    {
        var (exitCode, output, error) = await TryAsync(datacenter, command);
        Assert.True(exitCode == 0, $"{output}{error}{string.Join("\n====\n", started.Select(static process => process.All))}");
        return output;
    }

    // As in infra/local/silos.sh.
    private static Dictionary<string, string?> FakeTime(string clock) => new()
    {
        ["LD_PRELOAD"] = Directory.GetDirectories("/usr/lib").Select(static one => $"{one}/faketime/libfaketimeMT.so.1")
            .FirstOrDefault(File.Exists) ?? throw new InvalidOperationException("This test needs Debian's libfaketime."),
        ["FAKETIME_TIMESTAMP_FILE"] = clock,
        ["FAKETIME_CACHE_DURATION"] = "0",
        ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
        ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
        ["NO_FAKE_STAT"] = "1",
    };
}
