using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.StateMachine;
using MultiDc.TestingHost.InMemory;
using Orleans.Serialization;

namespace MultiDc.Testing.Links;

/// <summary>A MultiDc in memory whose client's writes pass through Orleans' serializer, and are measured.</summary>
public sealed class TappedMultiDc : IDisposable
{
    private const int Followers = 2;

    private readonly ServiceProvider services = new ServiceCollection().AddSerializer().BuildServiceProvider();
    private readonly ConcurrentQueue<int> writes = [];
    private readonly ConcurrentDictionary<(SessionId, SessionSequence), bool> seen = [];
    private readonly MemorySystem system = new MemorySystem(TimeProvider.System).WithDefaultKeyspace(1);
    private readonly MultiDcClient client;

    public TappedMultiDc()
    {
        var (links, time) = (new TappedLinks(this), TimeProvider.System);
        var options = new MultiDcClientOptions
        {
            DefaultTimeout = TimeSpan.FromMinutes(2),
            Router = { AttemptTimeout = TimeSpan.FromMinutes(1) },
        };
        var router = new ShardRouter(links, options.Router, time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new(links, new(links, time, NullLogger<RingCache>.Instance), router, options, time, static () => 0.5);
    }

    public IMultiDcClient Client => client;

    /// <summary>
    /// The bytes of each write since the last call: its request to the leader, and its log entry to two followers. A repeated request is
    /// listed once.
    /// </summary>
    public int[] TakeWrites()
    {
        int[] taken = [.. writes];
        writes.Clear();
        return taken;
    }

    public void Dispose()
    {
        client.Dispose();
        system.Dispose();
        services.Dispose();
    }

    private WriteRequest Send(WriteRequest request)
    {
        var serializer = services.GetRequiredService<Serializer>();
        var sent = serializer.SerializeToArray(request);
        var received = serializer.Deserialize<WriteRequest>(sent)!;
        var entry = KeyValueCommandCodec.Encode(new WriteCommand(received.Session, received.Sequence, received.Operation));
        if (seen.TryAdd((received.Session, received.Sequence), true))
        {
            writes.Enqueue(sent.Length + (Followers * entry.Length));
        }

        return received;
    }

    /// <summary>Stands before a replica.</summary>
    [SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
    internal class Tap : DispatchProxy
    {
        public TappedMultiDc Owner { get; set; } = null!;

        public IReplicaGrain Replica { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args switch
        {
            [WriteRequest one] => Replica.WriteAsync(Owner.Send(one)),
            [WriteManyRequest many] => Replica.WriteManyAsync(many with { Writes = Array.ConvertAll(many.Writes, Owner.Send) }),
            _ => targetMethod!.Invoke(Replica, args),
        };
    }

    private sealed class TappedLinks(TappedMultiDc owner) : IDatacenterLinks
    {
        public DatacenterId Local => owner.system.Local;

        public IReadOnlyList<DatacenterId> Datacenters => owner.system.Datacenters;

        public bool TryGetLink(DatacenterId datacenter, [NotNullWhen(true)] out IDatacenterLink? link)
        {
            link = owner.system.TryGetLink(datacenter, out var inner) ? new TappedLink(owner, inner) : null;
            return link is not null;
        }
    }

    private sealed class TappedLink(TappedMultiDc owner, IDatacenterLink inner) : IDatacenterLink
    {
        public DatacenterId Datacenter => inner.Datacenter;

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            if (inner.TryGetGrain(key, out grain) && grain is IReplicaGrain replica)
            {
                grain = DispatchProxy.Create<TGrain, Tap>();
                var tap = (Tap)(object)grain;
                tap.Owner = owner;
                tap.Replica = replica;
            }

            return grain is not null;
        }
    }
}
