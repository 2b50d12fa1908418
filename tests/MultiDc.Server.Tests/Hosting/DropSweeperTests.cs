using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Hosting;

/// <summary>What a store has of dropped keyspaces is erased, though nobody speaks to the replicas any more.</summary>
public sealed class DropSweeperTests
{
    private static readonly DatacenterId Ber = new("ber");
    private static readonly RingSnapshot Full = RingSnapshot.Empty.WithKeyspace(new("a", 2, [Ber])).WithKeyspace(new("b", 1, [Ber])).WithKeyspace(new("c", 1, [Ber]));

    [Fact]
    public async Task A_keyspace_that_can_be_restored_keeps_its_log_but_no_backlog()
    {
        var store = new MemoryReplicaStore(new(new("test", Guid.NewGuid())));
        var (records, replica) = (new ReplicaRecords(store), new ReplicaAddress(new("b", 0), Ber));
        var members = new GroupMembers([Ber]).Configuration;
        LogEntry[] log = [new(new(new(1), new(1)), EntryKind.NoOp, default), new(new(new(1), new(2)), EntryKind.NoOp, default)];
        await using var running = (await store.OpenAsync(new(replica.ToString()), new(members)))!;
        await running.WriteAsync(new() { Entries = log });
        await running.State.ApplyAsync(new(), log[0].Index);
        await running.State.FlushAsync();
        await running.Backlog!.CompactToAsync(new(log[0].Id, members), keepAfter: default);
        Assert.NotEqual(0, running.Backlog.SizeBytes);

        var view = new RingView(Options.Create(new MultiDcOptions()));
        view.Learn(Full.WithDropped("b", null, DateTimeOffset.UnixEpoch));
        var drops = new DroppedReplicas(store, records, new(store, records), view, NullLogger<DroppedReplicas>.Instance);
        Assert.True(await drops.EndAsync(replica));

        await using var restored = (await store.OpenAsync(new(replica.ToString()), null))!;
        Assert.Equal((0, log[1].Id), (restored.Backlog!.SizeBytes, Assert.Single(restored.Recovered.Entries).Id));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_was_dropped_is_erased_as_soon_as_the_ring_tells_and_nothing_else(bool isKnownBefore)
    {
        var store = new MemoryReplicaStore(new(new("test", Guid.NewGuid())));
        var records = new ReplicaRecords(store);
        ReplicaAddress[] ofA = [new(new("a", 0), Ber), new(new("a", 1), Ber, 2)];
        ReplicaAddress ofB = new(new("b", 0), Ber);
        ReplicaAddress ofC = new(new("c", 0), Ber);
        foreach (var replica in ofA.Append(ofB).Append(ofC))
        {
            await using var opened = (await store.OpenAsync(new(replica.ToString()), new(new GroupMembers([Ber]).Configuration)))!;
            await opened.WriteAsync(new() { Entries = [new(new(new(1), new(1)), EntryKind.NoOp, default)] });
        }

        using var log = new LogLines();
        var erased = log.For<DroppedReplicas>();
        var policies = new RingView(Options.Create(new MultiDcOptions()));
        var dropped = Full.WithoutKeyspace("a", null);
        policies.Learn(isKnownBefore ? dropped : Full);
        var sweeper =
            new DropSweeper(policies, new(store, records, new(store, records), policies, erased), NullLogger<DropSweeper>.Instance);
        await sweeper.RunAsync(default);
        policies.Learn(dropped);
        await sweeper.RunAsync(default);
        Assert.Equal(2, log.Records.Count);
        await RequireAsync(isErased: true, ofA);
        await RequireAsync(isErased: false, ofB, ofC);

        policies.Learn(dropped.WithoutKeyspace("b", null));
        await sweeper.RunAsync(default);
        Assert.Equal(3, log.Records.Count);
        await RequireAsync(isErased: true, [.. ofA, ofB]);
        await RequireAsync(isErased: false, ofC);

        async Task RequireAsync(bool isErased, params ReplicaAddress[] replicas)
        {
            foreach (var replica in replicas)
            {
                Assert.Equal(isErased, await records.IsErasedAsync(replica));
                Assert.Equal(isErased, await records.IsDroppedAsync(replica));
                await using var opened = (await store.OpenAsync(new(replica.ToString()), null))!;
                Assert.Equal(isErased ? 0 : 1, opened.Recovered.Entries.Count);
            }
        }
    }
}
