using System.Collections.Concurrent;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas.Transport;

/// <summary>A replica that runs on this silo, for those who deliver its messages.</summary>
internal interface ILocalReplica
{
    /// <summary>Accepts or drops the frame. False if only the replica's grain can decide. Can be called from any thread.</summary>
    bool TryTake(ReplicaFrame frame);

    /// <summary>Reports that a datacenter seems to be down. Can be called from any thread.</summary>
    void Miss(DatacenterId datacenter);

    /// <summary>Wakes the group if it is idle. Can be called from any thread.</summary>
    void Wake();

    /// <summary>Looks whether the group goes on without this replica. Can be called from any thread.</summary>
    void CheckMembership();

    /// <summary>
    /// Hands over the leadership, if the replica has it, because this silo will stop. Completes when it has, or cannot. Can be called from
    /// any thread.
    /// </summary>
    Task HandOverLeadershipAsync();

    /// <summary>What the replica does now. Can be called from any thread.</summary>
    /// <param name="whenChanged">
    /// Is called once, when the next report can differ from this one. It must return at once. The next call of this method replaces it.
    /// </param>
    ReplicaReport Report(Action whenChanged);

    /// <summary>If it leads, counts <see cref="ReplicaReport.Bytes"/> once. Its group sleeps on. Can be called from any thread.</summary>
    Task CountBytesAsync();

    /// <summary>
    /// Hands over the leadership, and ends, because the replica belongs on another silo that has the same store. Can be called from any
    /// thread.
    /// </summary>
    Task LeaveAsync();
}

/// <summary>The replicas that run on this silo.</summary>
internal sealed class LocalReplicas
{
    private readonly ConcurrentDictionary<ReplicaAddress, ILocalReplica> running = new();
    private long version;

    /// <summary>Grows whenever a replica was added or removed.</summary>
    public long Version => Volatile.Read(ref version);

    /// <summary>Adds a replica that runs here now. A later activation replaces an earlier one.</summary>
    public void Add(ReplicaAddress address, ILocalReplica replica)
    {
        running[address] = replica;
        Interlocked.Increment(ref version);
    }

    /// <summary>Removes this activation of the replica, which no longer runs.</summary>
    public void Remove(ReplicaAddress address, ILocalReplica replica)
    {
        running.TryRemove(KeyValuePair.Create(address, replica));
        Interlocked.Increment(ref version);
    }

    /// <summary>All of them, as they are now.</summary>
    public IReadOnlyCollection<ReplicaAddress> All => [.. running.Keys];

    /// <summary>Their pumps.</summary>
    public IEnumerable<(ReplicaAddress Replica, ReplicaPump Pump)> Pumps =>
        running.Where(static one => one.Value is RunningReplica).Select(static one => (one.Key, ((RunningReplica)one.Value).Pump));

    /// <summary>What one of them does now. Null if it does not run here.</summary>
    /// <param name="replica">The replica.</param>
    /// <param name="whenChanged">See <see cref="ILocalReplica.Report"/>.</param>
    public ReplicaReport? Report(ReplicaAddress replica, Action whenChanged) =>
        running.TryGetValue(replica, out var found) ? found.Report(whenChanged) : null;

    /// <summary>See <see cref="ILocalReplica.CountBytesAsync"/>.</summary>
    public Task CountBytesAsync(ReplicaAddress replica) =>
        running.TryGetValue(replica, out var found) ? found.CountBytesAsync() : Task.CompletedTask;

    /// <summary>True if the replica runs here.</summary>
    public bool Contains(ReplicaAddress address) => running.ContainsKey(address);

    /// <summary>Reports to all of them that a datacenter seems to be down.</summary>
    public void Miss(DatacenterId datacenter)
    {
        foreach (var replica in running.Values)
        {
            replica.Miss(datacenter);
        }
    }

    /// <summary>Wakes the groups that are idle.</summary>
    public void Wake()
    {
        foreach (var replica in running.Values)
        {
            replica.Wake();
        }
    }

    /// <summary>Lets one of them look whether its group goes on without it, if it runs here.</summary>
    public void CheckMembership(ReplicaAddress replica)
    {
        if (running.TryGetValue(replica, out var found))
        {
            found.CheckMembership();
        }
    }

    /// <summary>Lets all of them look whether their groups go on without them.</summary>
    public void CheckMembership()
    {
        foreach (var replica in running.Values)
        {
            replica.CheckMembership();
        }
    }

    /// <summary>Lets all of them hand over their leaderships.</summary>
    public Task HandOverLeadershipAsync() => Task.WhenAll(running.Values.Select(static replica => replica.HandOverLeadershipAsync()));

    /// <summary>Lets one of them leave this silo, if it runs here.</summary>
    public Task LeaveAsync(ReplicaAddress replica) =>
        running.TryGetValue(replica, out var found) ? found.LeaveAsync() : Task.CompletedTask;

    /// <summary>False if the replica does not run here, or its grain must decide.</summary>
    public bool TryTake(ReplicaAddress address, ReplicaFrame frame) => running.TryGetValue(address, out var replica) && replica.TryTake(frame);
}
