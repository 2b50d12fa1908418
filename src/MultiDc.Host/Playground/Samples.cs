using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Ring;

namespace MultiDc.Host.Playground;

/// <summary>What a playground has on arrival: some keys, a lock, and a service with an instance in each datacenter.</summary>
internal sealed class Samples(IMultiDcClient client, IMultiDcLocks locks, HttpClient http, PlaygroundPorts ports, TimeProvider time)
{
    public const string Keyspace = "default";

    private const string LockName = "nightly-report";
    private const string Service = "sample-shop";
    private const string Check = """{"TTL":"8s","Status":"passing"}""";

    private static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(2);

    private static readonly (string Key, string Value)[] Keys =
    [
        ("config/currency", "EUR"),
        ("config/features", """{"newCheckout":true,"giftCards":false}"""),
        ("order/41", """{"customer":"Ada","items":[{"sku":"tea","count":2}],"state":"shipped"}"""),
        ("order/42", """{"customer":"Grace","items":[{"sku":"coffee","count":1},{"sku":"mug","count":4}],"state":"paid"}"""),
        ("stock/coffee", "120"),
        ("stock/mug", "36"),
        ("stock/tea", "75"),
    ];

    private readonly bool[] isRegistered = new bool[PlaygroundPorts.Datacenters.Count];

    /// <summary>Writes the keys, registers the service, and creates the keyspaces of <see cref="SampleCluster"/>.</summary>
    /// <returns>False if the system cannot take them yet.</returns>
    public async Task<bool> TryCreateAsync(CancellationToken stop)
    {
        var written = await Task.WhenAll(
        [
            .. Keys.Select(one => client.PutAsync(Keyspace, one.Key, one.Value, cancellationToken: stop)),
            client.PutAsync(Keyspace, "session/ada", """{"cart":["tea"]}""", new TimeToLive(TimeSpan.FromHours(8)), null, stop),
        ]);
        await Task.WhenAll(isRegistered.Select((_, datacenter) => ReportAsync(datacenter, stop)));
        return written.All(static result => result is Applied) && isRegistered.All(static one => one)
            && await TryCreateKeyspacesAsync(stop);
    }

    /// <summary>Holds the lock and keeps the service healthy, until it is cancelled.</summary>
    public Task KeepAsync(CancellationToken stop) =>
        Task.WhenAll([HoldLockAsync(stop), .. isRegistered.Select((_, datacenter) => KeepHealthyAsync(datacenter, stop))]);

    private async Task<bool> TryCreateKeyspacesAsync(CancellationToken stop)
    {
        if (await client.GetRingAsync(stop) is not { } ring)
        {
            return false;
        }

        foreach (var keyspace in SampleCluster.Layout.DescribeKeyspaces(ring, client).Where(one => !ring.TryGetKeyspace(one.Name, out _)))
        {
            // Three grains need neither several shards nor transactions.
            var small = new KeyspaceDescriptor(keyspace.Name, 1, default) { Purpose = keyspace.Purpose };
            if (await client.CreateKeyspaceAsync(small, stop) is not Applied)
            {
                return false;
            }
        }

        return true;
    }

    // It is lost when there is no majority for longer than its time to live.
    private async Task HoldLockAsync(CancellationToken stop)
    {
        while (true)
        {
            try
            {
                // It is not released at the end: the silos may be gone by then, and the data goes with them.
                var held = await locks.With(new() { Holder = "sample-worker" }).AcquireAsync(LockName, stop);
                using var either = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
                await Task.Delay(Timeout.InfiniteTimeSpan, time, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                stop.ThrowIfCancellationRequested();
                await held.DisposeAsync();
            }
            catch (MultiDcUnavailableException)
            {
                // Somebody has dropped the keyspace, and may restore it.
                await Task.Delay(ReportPeriod, time, stop);
            }
        }
    }

    private async Task KeepHealthyAsync(int datacenter, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(ReportPeriod, time);
        while (await timer.WaitForNextTickAsync(stop))
        {
            await ReportAsync(datacenter, stop);
        }
    }

    // An instance reports to the silo of its own datacenter. So it turns critical while that one is killed.
    private async Task ReportAsync(int datacenter, CancellationToken stop)
    {
        var name = PlaygroundPorts.Datacenters[datacenter];
        var (agent, id) = ($"{PlaygroundPorts.UrlOf(ports.ConsulOf(datacenter))}/v1/agent", $"{Service}-{name}");
        using var instance = isRegistered[datacenter] ? null : new StringContent(
            $$"""{"Name":"{{Service}}","ID":"{{id}}","Address":"{{name}}.example","Port":80,"Check":{{Check}}}""");
        try
        {
            using var answer = await http.PutAsync(
                instance is null ? $"{agent}/check/pass/service:{id}" : $"{agent}/service/register", instance, stop);
            isRegistered[datacenter] |= answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            // The datacenter is killed, or it starts.
        }
    }
}
