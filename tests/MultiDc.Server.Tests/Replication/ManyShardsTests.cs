using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Replication;

/// <summary>
/// What the shards of a silo share. Pumps, threads and RocksDB are real. The clock stands still, and a parcel travels when all threads
/// sleep, so the counts are exact.
/// </summary>
public sealed class ManyShardsTests : IAsyncLifetime, IRaftTransport
{
    private const int Shards = 64;
    private const int Threads = 2;

    private static readonly ReplicaPlace[] Places = [new(new("a")), new(new("b")), new(new("c"))];

    private readonly TemporaryFolder folder = new();
    private readonly FakeTimeProvider time = new();
    private readonly ReplicaMetrics metrics = new(null);
    private readonly List<Silo> silos = [];

    [Fact]
    public void Puts_to_64_shards_take_two_flushes_and_each_append_takes_four_rounds_and_no_hard_state()
    {
        var leaders = silos[0].Pumps;
        for (var ticks = 0; leaders.Any(static pump => pump.Status.Role != RaftRole.Leader); ticks++)
        {
            Assert.True(ticks < 100, "no leaders were elected");
            Run(() => leaders.ForEach(static pump => pump.Tick()));
        }

        var sessions = Propose(1, static (_, _) => OpenSessionCommand.Instance);
        var flushesBefore = silos.Sum(static silo => silo.Flushes);
        using var rounds = new MeterReadings(metrics.Rounds);
        using var hardStates = new MeterReadings(metrics.HardStatesWritten);

        var puts = Propose(4, (shard, i) => Writes.Put(sessions[shard].Session!.Value, (ulong)i + 1, $"k{i}", "v"));

        Assert.Equal(256, puts.Count(static put => put.Result is Applied));
        Assert.Equal((2, 4.0 * Shards, 0.0), (silos.Sum(static silo => silo.Flushes) - flushesBefore, rounds.Sum, hardStates.Sum));
    }

    public async Task InitializeAsync()
    {
        foreach (var place in Places)
        {
            var options = new RocksDbReplicaStoreOptions { Folder = folder.File($"{place}"), ClusterId = "test" };
            silos.Add(new(place, await RocksDbReplicaStore.OpenAsync(options), time));
        }

        foreach (var silo in silos)
        {
            silo.Pumps.AddRange(await Task.WhenAll(Enumerable.Range(0, Shards).Select(shard => OpenAsync(silo, shard))));
            silo.Pumps.ForEach(pump => pump.Start(silo.Scheduler.NextQueue()));
        }

        WaitUntilAllSleep();
    }

    public async Task DisposeAsync()
    {
        foreach (var silo in silos)
        {
            await Task.WhenAll(silo.Pumps.Select(static pump => pump.DisposeAsync().AsTask()));
            await Task.Run(silo.Scheduler.Dispose);
            await silo.Store.DisposeAsync();
        }

        metrics.Dispose();
        folder.Dispose();
    }

    void IRaftTransport.Send(ReplicaSender sender, IReadOnlyList<RaftMessage> messages)
    {
        foreach (var message in messages)
        {
            SiloOf(message.To).Parcel.Enqueue((sender.Address.Shard.Number, message));
        }
    }

    Task<SnapshotChunkReply> IRaftTransport.SendChunkAsync(ReplicaSender sender, ReplicaId to, SnapshotChunk chunk, TimeSpan timeout) =>
        throw new NotSupportedException("no log is compacted");

    private Silo SiloOf(ReplicaId id) => silos.Single(silo => GroupMembers.IdOf(silo.Place) == id);

    private async Task<ReplicaPump> OpenAsync(Silo silo, int shard)
    {
        var members = new GroupMembers(Places, []);
        var address = ReplicaAddress.Of(new("kv", shard), silo.Place);
        var storage = (await silo.Store.OpenAsync(new(address.ToString()), new(members.Configuration)))!;
        return new(new()
        {
            Sender = new(address, silo.Store.Identity.StoreId, storage.Epoch),
            Members = members,
            Range = HashRange.Full,
            Node = new() { Id = GroupMembers.IdOf(silo.Place), CommitHintEntries = 1024 },
            Storage = storage,
            Transport = this,
            Random = new SeededRandomSource(1),
            Time = time,
            Metrics = metrics,
            Logger = NullLogger<ReplicaPump>.Instance,
            RefillBudget = new(1 << 30, metrics),
            RefillRate = new(long.MaxValue, time, metrics),
            Followers = new(silo.Quickest, id => SiloOf(id).Store.Identity.StoreId),
        });
    }

    // As one call, in which the shards take turns.
    private ApplyResult[] Propose(int each, Func<int, int, KeyValueCommand> command)
    {
        Task<ApplyResult>[] results = [];
        Run(() => results = [.. Enumerable.Range(0, each * Shards).Select(i =>
            silos[0].Pumps[i % Shards].ProposeAsync(KeyValueCommandCodec.Encode(command(i % Shards, i / Shards))))]);
        return [.. results.Select(PumpGroup.Done)];
    }

    private void Run(Action inputs)
    {
        Hand(inputs);
        while (silos.FindLast(static silo => !silo.Parcel.IsEmpty) is { } silo)
        {
            // Half of the shards hear one follower first, and half the other.
            var frames = silo.Parcel.OrderBy(frame => (frame.Shard + silos.IndexOf(SiloOf(frame.Message.From))) % 2).ToList();
            silo.Parcel.Clear();
            Hand(() => frames.ForEach(frame => Assert.True(silo.Pumps[frame.Shard].TryDeliver(frame.Message))));
        }
    }

    private void Hand(Action inputs)
    {
        using (PumpWakes.Together())
        {
            inputs();
        }

        WaitUntilAllSleep();
    }

    private void WaitUntilAllSleep() =>
        Assert.True(SpinWait.SpinUntil(() => silos.All(static silo => silo.Scheduler.Sleeping == Threads), TimeSpan.FromMinutes(2)));

    private sealed class Silo : IWriterCommits
    {
        private int flushes;

        public Silo(ReplicaPlace place, RocksDbReplicaStore store, TimeProvider time)
        {
            (Place, Store) = (place, store);
            Scheduler = new(Threads, this, time);
        }

        public ReplicaPlace Place { get; }

        public RocksDbReplicaStore Store { get; }

        public PumpScheduler Scheduler { get; }

        public QuickestStores Quickest { get; } = new();

        public List<ReplicaPump> Pumps { get; } = [];

        /// <summary>What is on its way to this silo.</summary>
        public ConcurrentQueue<(int Shard, RaftMessage Message)> Parcel { get; } = [];

        public int Flushes => Volatile.Read(ref flushes);

        public Func<bool> CommitsHere
        {
            get => Store.CommitsHere;
            set => Store.CommitsHere = value;
        }

        public bool CommitWaiting()
        {
            var hasCommitted = Store.CommitWaiting();
            Interlocked.Add(ref flushes, hasCommitted ? 1 : 0);
            return hasCommitted;
        }
    }
}
