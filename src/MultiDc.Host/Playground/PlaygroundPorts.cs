using System.Net;

namespace MultiDc.Host.Playground;

/// <summary>The ports of a playground, all on the loopback address. A datacenter keeps its own over a restart.</summary>
/// <param name="First">The first of the silos' ports.</param>
/// <param name="Console">The playground's own port for the console.</param>
/// <param name="Consul">The playground's own port for Consul's API.</param>
internal sealed record PlaygroundPorts(int First, int Console, int Consul)
{
    /// <summary>Four for each silo, and the playground's two.</summary>
    public const int Count = OfSilos + 2;

    private const int OfSilos = 12;

    /// <summary>Those of <c>multidc run --web --consul</c>, where programs look without configuration.</summary>
    public static readonly PlaygroundPorts Usual = new(30000, 8090, 8500);

    public static readonly IReadOnlyList<string> Datacenters = ["dc1", "dc2", "dc3"];

    /// <summary>The playground's own port for DNS. If it is taken, the playground runs without.</summary>
    public int Dns => this == Usual ? 8600 : Math.Min(First + Count, IPEndPoint.MaxPort);

    public IEnumerable<int> All => [.. Enumerable.Range(First, OfSilos), Console, Consul];

    public string ConnectionString => $"Gateways={string.Join(',', Datacenters.Select((name, i) => $"{name}={At(GatewayOf(i))}"))}";

    public static PlaygroundPorts From(int first) => new(first, first + OfSilos, first + OfSilos + 1);

    public static IPEndPoint At(int port) => new(IPAddress.Loopback, port);

    public static string UrlOf(int port) => $"http://{At(port)}";

    public int GatewayOf(int datacenter) => First + datacenter;

    // The launcher takes the first six: gateway ports, then silo ports.
    public int WebOf(int datacenter) => First + 6 + datacenter;

    public int ConsulOf(int datacenter) => First + 9 + datacenter;
}
