using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Replication;

/// <summary>
/// The pumps of three silos in one thread, with the product's options. The first silo leads all shards, and the second is the quickest
/// follower. Frames and probes travel only when the test says so.
/// </summary>
internal sealed class ProbedSilos : IRaftTransport, IProbeCalls, IDisposable
{
    private readonly CountedMeter probesSent = new("multidc.transport.probes");
    private readonly ReplicaMetrics metrics;
    private readonly GroupMembers members;
    private readonly Queue<(ReplicaId To, ReplicaFrame Frame)> frames = [];
    private readonly bool canBeReadAnywhere;

    public ProbedSilos(int shards = 1, bool canBeReadAnywhere = true)
    {
        this.canBeReadAnywhere = canBeReadAnywhere;
        metrics = new(probesSent.Factory);
        Silos = [new("a", this, shards), new("b", this, shards), new("c", this, shards)];
        members = new(Silos.Select(static silo => silo.Datacenter));
        foreach (var (silo, shard) in Silos.SelectMany(_ => Enumerable.Range(0, shards), ValueTuple.Create))
        {
            silo.Start(shard);
        }

        for (var ticks = 0; ticks < 50; ticks++)
        {
            Tick(Silos[0]);
        }

        Assert.All(Silos[0].Pumps, static pump => Assert.Equal(RaftRole.Leader, pump.Status.Role));
        FramesSent = 0;
    }

    public IReadOnlyList<Silo> Silos { get; }

    public FakeTimeProvider Time { get; } = new();

    /// <summary>Those that are on their way.</summary>
    public Queue<Probe> Probes { get; } = [];

    public long ProbesSent => probesSent.Sum;

    /// <summary>Since the leaders were elected.</summary>
    public int FramesSent { get; private set; }

    /// <summary>Frames from and to this silo are lost. Its probes are not.</summary>
    public Silo? CutOff { get; set; }

    /// <summary>Begins a linearizable read at the first silo. Its result says whether it was served.</summary>
    public Task<bool> Read(int shard = 0) => Silos[0].Pumps[shard].ReadAsync(static _ => ValueTask.FromResult(true), static _ => false);

    /// <summary>Runs pumps and delivers frames, until nothing moves.</summary>
    public void Run()
    {
        do
        {
            while (frames.TryDequeue(out var sent))
            {
                var pump = Silos.Single(silo => silo.Id == sent.To).Pumps[sent.Frame.Shard.Number];
                pump.LearnOpening(sent.Frame.Sender.Id, sent.Frame);
                FrameMessages.Decode(sent.Frame.Messages).ForEach(message => pump.TryDeliver(message));
            }

            foreach (var silo in Silos)
            {
                silo.Scheduler.RunUntilIdle();
            }
        }
        while (frames.Count > 0);
    }

    public void Tick(Silo silo)
    {
        Array.ForEach(silo.Pumps, static pump => pump.Tick());
        Run();
    }

    /// <summary>Lets a silo answer the oldest probe. Default: the one for which it is meant.</summary>
    public ImmutableArray<bool> Answer(Silo? by = null)
    {
        var probe = Probes.Dequeue();
        var told = PumpGroup.Done((by ?? Silos.Single(silo => silo.Datacenter == probe.Via.Datacenter)).Stamps.AnswerAsync(probe.Stamps));
        probe.Reply.SetResult(told);
        return told;
    }

    public void Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages)
    {
        foreach (var to in messages.Select(static message => message.To).Distinct())
        {
            FramesSent++;
            if (CutOff is null || (CutOff.Id != to && CutOff.Datacenter != sender.Address.Datacenter))
            {
                frames.Enqueue((to, sender.Frame(to, messages)));
            }
        }
    }

    public Task<SnapshotChunkReply> SendChunkAsync(ReplicaSender sender, ReplicaId to, SnapshotChunk chunk, TimeSpan timeout) =>
        throw new NotSupportedException("no log is compacted here");

    public Task<ImmutableArray<bool>> ProbeAsync(ReplicaAddress via, IReadOnlyList<ProbeQuestion> questions)
    {
        var probe = new Probe(via, [.. questions.Select(static question => question.Stamp)], new());
        Probes.Enqueue(probe);
        return probe.Reply.Task;
    }

    public void Dispose()
    {
        foreach (var (silo, shard) in Silos.SelectMany(static silo => Enumerable.Range(0, silo.Pumps.Length), ValueTuple.Create))
        {
            silo.Stop(shard);
        }

        probesSent.Dispose();
    }

    internal sealed record Probe(ReplicaAddress Via, ImmutableArray<ReplicaStamp> Stamps, TaskCompletionSource<ImmutableArray<bool>> Reply);

    internal sealed class Silo(string name, ProbedSilos all, int shards)
    {
        private readonly MemoryReplicaStore store = new(new(new("test", Guid.NewGuid()))) { CanBeReadAnywhere = all.canBeReadAnywhere };
        private SiloProbes? probes;

        public DatacenterId Datacenter { get; } = new(name);

        public ReplicaId Id => GroupMembers.IdOf(Datacenter);

        public TurnScheduler Scheduler { get; } = new();

        public LocalStamps Stamps { get; } = new();

        public ReplicaPump[] Pumps { get; } = new ReplicaPump[shards];

        /// <summary>Opens the replica, which fences its earlier openings.</summary>
        public IReplicaStorage Open(int shard) =>
            PumpGroup.Take(store.OpenAsync(new(AddressOf(shard).ToString()), new(all.members.Configuration)))!;

        public void Start(int shard)
        {
            var storage = Open(shard);
            Pumps[shard] = new(new()
            {
                Sender = new(AddressOf(shard), store.Identity.StoreId, storage.Epoch, Guid.NewGuid())
                {
                    AnswersProbes = storage.CanBeReadAnywhere,
                },
                Members = all.members,
                Range = HashRange.Full,
                Node = new() { Id = Id },
                Storage = storage,
                Transport = all,
                Random = new SeededRandomSource((ulong)shard),
                Time = all.Time,
                Metrics = all.metrics,
                Logger = NullLogger<ReplicaPump>.Instance,
                RefillBudget = new(1 << 30, all.metrics),
                RefillRate = new(long.MaxValue, all.Time, all.metrics),
                Stamps = Stamps,
                Probes = probes ??= new(all, Scheduler, all.Time, all.metrics, NullLogger.Instance),
            });
            Pumps[shard].Start(Scheduler);
        }

        public void Stop(int shard)
        {
            if (!Pumps[shard].Completion.IsCompleted)
            {
                var disposed = Pumps[shard].DisposeAsync().AsTask();
                Scheduler.RunUntil(() => disposed.IsCompleted);
            }
        }

        private ReplicaAddress AddressOf(int shard) => new(new("kv", shard), Datacenter);
    }
}
