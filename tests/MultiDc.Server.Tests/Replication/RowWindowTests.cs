using MultiDc.Server.StateMachine;

namespace MultiDc.Server.Tests.Replication;

/// <summary>An apply reads the old rows of a database together.</summary>
public sealed class RowWindowTests
{
    [Theory]
    [InlineData(false, 1, 33)]
    [InlineData(true, 1, 3)]
    [InlineData(true, 70_000, 33)]
    public void Small_rows_share_round_trips_and_each_write_sees_what_it_replaces(bool isOn, int oldBytes, int expectedTrips)
    {
        using var group = new PumpGroup(options: new() { ReadsRowsTogether = isOn });
        foreach (var replica in group.Replicas)
        {
            PumpGroup.Stop(replica);
            group.StartPump(replica, replica.Storage = new ObservedStorage(PumpGroup.Take(replica.Store.OpenAsync(replica.Name, null))!));
        }

        var leader = group.ElectLeader();
        var (store, session, sequence) = ((ObservedStorage)leader.Storage, group.OpenSession(leader), 0UL);
        Assert.All(Enumerable.Range(0, 33), key => Assert.IsType<Applied>(group.Settled(Put(key, oldBytes + key)).Result));

        // Each key is written twice in one apply.
        var (trip, trips, gets) = (new TaskCompletionSource(), 0, store.Gets);
        store.Disk = trip.Task;
        Task<ApplyResult>[] writes = [.. Enumerable.Range(0, 66).Select(i => Put(i / 2, 7))];
        for (group.Run(); !writes[^1].IsCompleted && trips < 100; group.Run())
        {
            (var ended, trip) = (trip, new TaskCompletionSource());
            store.Disk = trip.Task;
            ended.SetResult();
            trips++;
        }

        trip.SetResult();
        Assert.Equal((expectedTrips, 33), (trips, store.Gets - gets));
        Assert.Equal(new ShardSize(33, 330), leader.Pump!.Size.Current);

        Task<ApplyResult> Put(int key, int bytes) =>
            PumpGroup.Propose(leader, Writes.Put(session, ++sequence, $"k{key:00}", new string('v', bytes)));
    }
}
