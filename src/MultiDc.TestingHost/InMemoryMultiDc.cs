using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Client;
using MultiDc.Client.Expiring;
using MultiDc.Client.Locks;
using MultiDc.Routing.Shards;
using MultiDc.TestingHost.InMemory;

namespace MultiDc.TestingHost;

/// <summary>
/// MultiDc in memory, for unit tests: the real client over the real state machines, without silos, network and Raft. It has the datacenters
/// <c>dc1</c>, <c>dc2</c> and <c>dc3</c>, and the keyspace <c>default</c>. Reads of every level are fresh, and every caller has all rights.
/// Safe for concurrent use.
/// </summary>
public sealed class InMemoryMultiDc : IDisposable
{
    private readonly MemorySystem system;
    private readonly MultiDcClient client;

    /// <summary>Creates an empty system.</summary>
    /// <param name="time">The clock by which leases, locks and times to live end. Null: the real one.</param>
    /// <param name="shardCount">The number of shards of keyspace <c>default</c>.</param>
    /// <param name="valueSerializer">Converts values of .NET types. Null: <see cref="JsonValueSerializer.Web"/>.</param>
    /// <param name="transactions">True if batches and transactions of keyspace <c>default</c> may write several shards.</param>
    /// <exception cref="ArgumentException">A keyspace cannot have this number of shards.</exception>
    public InMemoryMultiDc(
        TimeProvider? time = null, int shardCount = 8, IValueSerializer? valueSerializer = null, bool transactions = false)
        : this(new MemorySystem(time ?? TimeProvider.System).WithDefaultKeyspace(shardCount, transactions), valueSerializer)
    {
    }

    internal InMemoryMultiDc(MemorySystem system, IValueSerializer? valueSerializer, TimeProvider? limitClock = null)
    {
        this.system = system;
        var time = system.Time;
        var options = new MultiDcClientOptions
        {
            ValueSerializer = valueSerializer ?? JsonValueSerializer.Web,
            DefaultTimeout = TimeSpan.FromMinutes(1),
            Router = { AttemptTimeout = TimeSpan.FromSeconds(20) },
            Watch = { PollTime = TimeSpan.FromMilliseconds(500) },
        };

        // Time limits follow the real clock. So no call waits for the test's clock, and none fails because that clock jumps.
        var router = new ShardRouter(
            system, options.Router, TimeProvider.System, Random.Shared.NextDouble, NullLogger<ShardRouter>.Instance);
        var ring = new RingCache(system, TimeProvider.System, NullLogger<RingCache>.Instance) { Ended = router.Ended };
        client = new(system, ring, router, options, limitClock ?? TimeProvider.System, Random.Shared.NextDouble);
        Client = CreateClient(Faults);
        Locks = new(Client, time, Random.Shared.NextDouble);
    }

    /// <summary>A client. Its calls fail as <see cref="Faults"/> says.</summary>
    public IMultiDcClient Client { get; }

    /// <summary>Locks over <see cref="Client"/>. They renew their leases and pause by the test's clock.</summary>
    public MultiDcLocks Locks { get; }

    /// <summary>Decides which calls of <see cref="Client"/> fail, and how.</summary>
    public ClientFaults Faults { get; } = new();

    internal MultiDcClient RealClient => client;

    /// <summary>Creates another client of the same data, as another process would have.</summary>
    /// <param name="faults">Decides which of its calls fail. Null: none.</param>
    public IMultiDcClient CreateClient(ClientFaults? faults = null) => new FaultyClient(client, faults ?? new());

    /// <summary>
    /// Registers <see cref="IMultiDcClient"/>, <see cref="IMultiDcLocks"/> and <see cref="MultiDcLocks"/>, in place of those that the
    /// application has registered.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="serviceKey">The key of a keyed client. Null: the client without a key.</param>
    /// <returns><paramref name="services"/>.</returns>
    public IServiceCollection AddTo(IServiceCollection services, object? serviceKey = null)
    {
        Replace(Client);
        Replace(Locks);
        Replace(Locks.WithoutGuards());
        return services;

        void Replace<T>(T service)
            where T : class =>
            (serviceKey is null ? services.RemoveAll<T>() : services.RemoveAllKeyed<T>(serviceKey)).AddKeyedSingleton(serviceKey, service);
    }

    /// <summary>
    /// Forgets all changes so far, as replicas do when their memory is full. A watch that has not received them ends with
    /// <see cref="WatchCompactedException"/>.
    /// </summary>
    public void ForgetChanges() => system.ForgetChanges();

    /// <summary>Ends all calls and watches with <see cref="ObjectDisposedException"/>.</summary>
    public void Dispose()
    {
        Locks.Dispose();
        client.Dispose();
        system.Dispose();
    }
}
