using System.Net;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>A bridge with a network namespace for each pod, in the address range that RFC 2544 reserves for tests.</summary>
internal sealed class PodNetwork : IAsyncDisposable
{
    public const string NodeAddress = "198.18.0.1";

    private const string Bridge = "multidc-pods";

    private int last = 1;

    public static async Task<PodNetwork> CreateAsync()
    {
        // An interrupted run leaves its bridge behind.
        if (Directory.Exists($"/sys/class/net/{Bridge}"))
        {
            await IpAsync($"link delete {Bridge}");
        }

        // Without an address of its own, a bridge would change it whenever a pod comes or goes.
        await IpAsync($"link add {Bridge} address 02:00:c6:12:00:01 up type bridge", $"address add {NodeAddress}/23 dev {Bridge}");
        return new();
    }

    public static string NamespaceOf(IPAddress pod) => $"multidc-pod-{Environment.ProcessId}-{pod}";

    public static Task AddServiceAsync(string address) => IpAsync($"address add {address}/32 dev {Bridge}");

    public static Task RemovePodAsync(IPAddress pod) => IpAsync($"netns delete {NamespaceOf(pod)}");

    /// <summary>Returns an address that no pod has had before.</summary>
    public async Task<IPAddress> AddPodAsync()
    {
        var address = IPAddress.Parse($"198.18.0.{Interlocked.Increment(ref last)}");
        var space = NamespaceOf(address);
        await IpAsync(
            $"netns add {space}", $"link add master {Bridge} up type veth peer name eth0 netns {space}",
            $"-n {space} address add {address}/23 dev eth0", $"-n {space} link set eth0 up", $"-n {space} link set lo up");
        return address;
    }

    public async ValueTask DisposeAsync() => await IpAsync($"link delete {Bridge}");

    private static async Task IpAsync(params string[] commands)
    {
        foreach (var command in commands)
        {
            (await new TestProcess("ip", command.Split(' ')).RunAsync()).EnsureSuccess();
        }
    }
}
