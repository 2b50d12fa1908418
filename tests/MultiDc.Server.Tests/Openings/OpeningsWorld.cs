using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Openings;

/// <summary>A replica in datacenter a that is opened and presented to b and c, each of which remembers in a store of its own.</summary>
internal sealed class OpeningsWorld : IDisposable
{
    public static readonly ReplicaAddress A = new(new("kv", 0), new("a"));
    public static readonly DatacenterId B = new("b");
    public static readonly DatacenterId C = new("c");
    private static readonly DatacenterId[] Datacenters = [A.Datacenter, B, C];
    private readonly ReplicaMetrics metrics = new(null);
    private readonly Dictionary<DatacenterId, RollbackDetector> judges = [];

    public OpeningsWorld()
    {
        foreach (var datacenter in Datacenters)
        {
            Disks[datacenter] = new(new("test", Guid.NewGuid()));
            Restart(datacenter);
        }
    }

    public Dictionary<DatacenterId, MemoryDisk> Disks { get; } = [];

    public HashSet<DatacenterId> Away { get; } = [];

    /// <summary>Whom the others follow.</summary>
    public Dictionary<DatacenterId, DatacenterId> Following { get; } = [];

    /// <summary>The Raft ids of those that came in the place of a founder.</summary>
    public Dictionary<DatacenterId, ulong> Members { get; } = [];

    /// <summary>What the others know of their group. Those who are missing say nothing of it.</summary>
    public Dictionary<DatacenterId, KnownConfiguration> Knowing { get; } = [];

    private RingView Policies { get; } = new(Options.Create(new MultiDcOptions()));

    /// <summary>How often each was asked.</summary>
    public Dictionary<DatacenterId, int> Asked { get; } = new() { [A.Datacenter] = 0, [B] = 0, [C] = 0 };

    /// <summary>How often each answered.</summary>
    public Dictionary<DatacenterId, int> Answered { get; } = new() { [A.Datacenter] = 0, [B] = 0, [C] = 0 };

    public FakeTimeProvider Time { get; } = new();

    public RollbackDetector Judge(DatacenterId datacenter) => judges[datacenter];

    /// <summary>The silo of a datacenter starts over the same disk, and has in memory what it has on the disk.</summary>
    public void Restart(DatacenterId datacenter)
    {
        var store = new MemoryReplicaStore(Disks[datacenter]);
        judges[datacenter] = new(store, new(store), metrics, Time, NullLogger<RollbackDetector>.Instance);
    }

    public Task<(RejoinHandshake Presenter, IReplicaStorage Storage)> OpenAsync() => OpenAsync(B, C);

    /// <summary>Opens the replica. Its group was founded with these others.</summary>
    public async Task<(RejoinHandshake Presenter, IReplicaStorage Storage)> OpenAsync(params DatacenterId[] others)
    {
        DatacenterId[] founders = [A.Datacenter, .. others];
        var store = new MemoryReplicaStore(Disks[A.Datacenter]);
        var founding = new ReplicaFounding(new GroupMembers(founders).Configuration);
        var storage = (await store.OpenAsync(new(A.ToString()), founding))!;
        var opened = new Opened(storage, new(HashRange.Full, [.. founders], []), Guid.NewGuid());
        return (Presenter(A, opened, store), storage);
    }

    /// <summary>
    /// Opens the member that has just taken the vote in datacenter a from the seat's first one, and does not have the seat yet.
    /// </summary>
    public async Task<RejoinHandshake> OpenUnseatedAsync(params DatacenterId[] others)
    {
        var store = new MemoryReplicaStore(Disks[A.Datacenter]);
        var member = A.Member(1);
        var id = GroupMembers.IdOf(member.Place, store.Identity.StoreId);
        var founders = new GroupMembers([A.Datacenter, .. others]);
        var configuration = new GroupConfiguration([id, .. others.Select(GroupMembers.IdOf)])
        {
            Datacenters =
                founders.Configuration.Datacenters.Remove(GroupMembers.IdOf(A.Datacenter)).Add(id, GroupMembers.TagOf(A.Datacenter)),
        };
        var storage = (await store.OpenAsync(new(member.ToString()), new(configuration)))!;
        var opened =
            new Opened(storage, new(HashRange.Full, [A.Datacenter, .. others], []), Guid.NewGuid()) { Replacement = id, HasSeat = false };
        return Presenter(member, opened, store);
    }

    /// <summary>What the replica's own store says of it.</summary>
    public async Task<string?> OwnVerdictAsync()
    {
        var records = new ReplicaRecords(new MemoryReplicaStore(Disks[A.Datacenter]));
        return await records.GetRolledBackAsync(A, records.StoreId);
    }

    public static async Task WriteAsync(IReplicaStorage storage, ulong term, ReplicaId votedFor, ulong first = 1, ulong last = 0) => await storage.WriteAsync(new()
    {
        HardState = new(new(term), votedFor, default),
        Entries = [.. Enumerable.Range((int)first, (int)(last + 1 - first)).Select(i => new LogEntry(new(new(term), new((ulong)i)), EntryKind.Command, default))],
    });

    /// <summary>Its log says that another came in the place of a founder.</summary>
    public static async Task ReplaceAsync(IReplicaStorage storage, ReplicaId old, ReplicaId next)
    {
        var configuration = new GroupConfiguration([next, .. new GroupMembers(Datacenters).Configuration.Voters.Where(voter => voter != old)]);
        var payload = new System.Buffers.ArrayBufferWriter<byte>();
        ConfigurationCodec.Encode(configuration, payload);
        await storage.WriteAsync(new()
        {
            HardState = new(new(1), default, default),
            Entries = [new LogEntry(new(new(1), new(1)), EntryKind.Configuration, payload.WrittenMemory)],
        });
    }

    /// <summary>The replica's silo learns the places of the keyspace's replicas.</summary>
    public void Learn(params DatacenterId[] datacenters) =>
        Policies.Learn(RingSnapshot.Empty.WithKeyspace(new(A.Shard.Keyspace, 1, [.. datacenters])));

    public void Dispose() => metrics.Dispose();

    /// <summary>A group of the replica in datacenter a and of others, as it was founded.</summary>
    public static KnownGroup GroupOf(params ReplicaPlace[] others)
    {
        ReplicaPlace[] places = [A.Place, .. others];
        var members = new GroupMembers(places, []);
        return new(A, true, members.Configuration, [.. places], [.. places], members);
    }

    private RejoinHandshake Presenter(ReplicaAddress replica, Opened opened, MemoryReplicaStore store)
    {
        var links = new FakeLinks(A.Datacenter, Datacenters) { LinkTo = LinkTo };
        var places = new GroupPlaces(replica, opened, links, Policies, () => opened.Known);
        return new(replica, opened, places, new(store), links, TestGate.Open.Own, metrics, Time, NullLogger.Instance);
    }

    private async Task<PresentationReply> AnswerAsync(DatacenterId datacenter, Presentation presentation)
    {
        Asked[datacenter]++;
        if (Away.Contains(datacenter))
        {
            throw new TimeoutException("away");
        }

        var (verdict, why) = await Judge(datacenter).JudgeAsync(A, presentation);
        Answered[datacenter]++;
        return new(Disks[datacenter].Identity.StoreId, verdict, why, Following.TryGetValue(datacenter, out var leader) ? leader : null)
        {
            Member = Members.GetValueOrDefault(datacenter),
            Known = Knowing.GetValueOrDefault(datacenter, KnownConfiguration.None),
        };
    }

    private FakeLink LinkTo(DatacenterId datacenter) => new(datacenter, (type, _) =>
    {
        var peer = (Peer)DispatchProxy.Create(type, typeof(Peer));
        peer.Present = presentation => AnswerAsync(datacenter, presentation);
        return peer;
    });

    /// <summary>Stands for the replica grain of another datacenter.</summary>
    [SuppressMessage("Performance", "CA1852", Justification = "a dispatch proxy is derived from")]
    internal class Peer : DispatchProxy
    {
        public Func<Presentation, Task<PresentationReply>> Present { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name == nameof(IReplicaPeerGrain.PresentAsync)
            ? Present((Presentation)args![1]!)
            : throw new NotSupportedException(targetMethod.Name);
    }
}
