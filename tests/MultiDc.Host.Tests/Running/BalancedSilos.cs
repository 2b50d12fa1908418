using System.Net;
using MultiDc.Testing;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Links;

namespace MultiDc.Host.Tests.Running;

/// <summary>
/// Three datacenters as in Kubernetes: each has one silo process behind a load balancer, and its own copies of the certificate files. The
/// test writes these files before it starts the silos.
/// </summary>
internal sealed class BalancedSilos : IAsyncDisposable
{
    public static readonly string[] Datacenters = ["east", "west", "north"];

    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private readonly TemporaryFolder folder = new();
    private readonly Dictionary<string, Place> places = Datacenters.ToDictionary(static name => name, static _ => new Place());
    private readonly List<RunningProcess> started = [];

    public string Folder => folder.Path;

    public string Logs => string.Join("\n====\n", started.Select(static process => process.All));

    public RunningProcess this[string datacenter] => places[datacenter].Silo!;

    public string CaFileOf(string owner) => folder.File($"{owner}-ca.pem");

    public string CertificateOf(string owner) => folder.File($"{owner}.pem");

    public string GatewayOf(string datacenter) => $"{places[datacenter].Balancer.Endpoint}";

    /// <summary>Replaces a file in one step, as Kubernetes does with a secret.</summary>
    public static void Install(string source, string destination)
    {
        File.Copy(source, $"{destination}.new", overwrite: true);
        File.Move($"{destination}.new", destination, overwrite: true);
    }

    public async Task StartAllAsync()
    {
        Array.ForEach(Datacenters, Start);
        await UntilSafeAsync();
    }

    public void Start(string datacenter) => places[datacenter].Silo = Start(datacenter, places[datacenter].Ports, places[datacenter].Web);

    /// <summary>Starts a silo with the same name and an empty folder. Only new connections lead to it.</summary>
    public RunningProcess StartTwin(string datacenter)
    {
        var ports = FreePorts.Find();
        places[datacenter].Targets = [new(IPAddress.Loopback, ports.Gateway)];
        return Start(datacenter, ports, TestPorts.Next());
    }

    /// <summary>Lets new connections reach the datacenter's first silo, or closes them. Open connections are not affected.</summary>
    public void Admit(string datacenter, bool isOpen) =>
        places[datacenter].Targets = isOpen ? [new(IPAddress.Loopback, places[datacenter].Ports.Gateway)] : [];

    /// <summary>Runs a command as the administrator.</summary>
    public Task<(int ExitCode, string Out, string Error)> TryAsync(params string[] command) => RealCommand.RunAsync(
        Folder,
        [
            .. command, .. Datacenters.SelectMany(name => new[] { "--gateway", $"{name}={GatewayOf(name)}" }),
            "--datacenter", "west", "--ca", CaFileOf("admin"), "--identity", CertificateOf("admin"),
        ]);

    public async Task RunAsync(params string[] command)
    {
        var (exitCode, output, error) = await TryAsync([.. command, "--timeout", $"{Patience.TotalSeconds}"]);
        Assert.True(exitCode == 0, $"{output}{error}{Logs}");
    }

    public Task UntilSafeAsync() => RunAsync("status", "--wait", "safe");

    /// <summary>Repeats a command until its exit code and output are as expected, and returns the output.</summary>
    public async Task<string> UntilAsync(int exitCode, string text, params string[] command) => (await Poll.UntilAsync(
        $"{command[0]} says '{text}'", () => TryAsync(command), result => result.ExitCode == exitCode && result.Out.Contains(text),
        static result => $"{result}", Patience)).Out;

    /// <summary>Repeats a request to a silo's web port until the body, followed by the status code, contains a text.</summary>
    public Task UntilWebAsync(string datacenter, string route, string text) => Poll.UntilAsync(
        $"{route} of {datacenter} says '{text}'",
        () => new TestProcess(
            "curl", "-sk", "--noproxy", "*", "--max-time", "10", "--cert", CertificateOf("admin"), "-w", "%{http_code}",
            $"https://127.0.0.1:{places[datacenter].Web}/{route}").RunAsync(),
        result => result.Output.Contains(text), static result => result.All, Patience);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(started.Select(static process => process.DisposeAsync().AsTask()));
        await Task.WhenAll(places.Values.Select(static place => place.Balancer.DisposeAsync().AsTask()));
        folder.Dispose();
    }

    private RunningProcess Start(string datacenter, FreePorts ports, int web)
    {
        string[] settings =
        [
            .. Datacenters.Select(static (name, i) => $"MultiDc:Datacenters:{i}:Name={name}"),
            .. Datacenters.Select((name, i) => $"MultiDc:Datacenters:{i}:Gateways:0={GatewayOf(name)}"),
            $"MultiDc:Datacenter={datacenter}", $"MultiDc:SiloKey={SiloProcesses.Key}", "MultiDc:FoundingDelay=00:00:00",
            "MultiDc:TickInterval=00:00:00.100", "MultiDc:Access:Mode=Enforce", "MultiDc:Access:Administrators:0=admin",
            $"MultiDc:Tls:CaFile={CaFileOf(datacenter)}", $"MultiDc:Tls:CertificateFile={CertificateOf(datacenter)}",
            "Silo:Clustering=Single", "Silo:Name=silo-1", $"Web:Address=127.0.0.1:{web}",
            "Logging:LogLevel:MultiDc.Routing.Certificates=Information",
        ];
        string[] arguments = [RealCommand.Assembly, "run", .. RunningSilo.Settings(ports, folder.File($"data-{ports.Silo}"), settings)];
        started.Add(new TestProcess(TestProcess.Dotnet, arguments) { Folder = Folder, Limit = Patience }.Start());
        return started[^1];
    }

    private sealed class Place
    {
        private volatile IPEndPoint[] targets;

        public Place()
        {
            targets = [new(IPAddress.Loopback, Ports.Gateway)];
            Balancer = new(new(IPAddress.Loopback, TestPorts.Next()), () => targets);
        }

        public FreePorts Ports { get; } = FreePorts.Find();

        public int Web { get; } = TestPorts.Next();

        public TcpBalancer Balancer { get; }

        public IPEndPoint[] Targets { set => targets = value; }

        public RunningProcess? Silo { get; set; }
    }
}
