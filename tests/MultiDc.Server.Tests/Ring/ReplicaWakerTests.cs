using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;

namespace MultiDc.Server.Tests.Ring;

/// <summary>Replicas that nobody else would wake.</summary>
public sealed class ReplicaWakerTests
{
    private static readonly DatacenterId Here = new("dc1");
    private static readonly ReplicaAddress One = new(new("quiet", 0), Here);
    private static readonly ReplicaAddress Other = new(new("quiet", 1), Here);
    private readonly Dictionary<ReplicaAddress,
        (string Silo, string State)> replicas = new() { [One] = ("s1", "running"), [Other] = ("s2", "running") };
    private readonly List<ReplicaAddress> asked = [];
    private readonly List<SiloPlace> silos = [Silo("s1", 1), Silo("s2", 1)];
    private readonly ReplicaWaker waker;

    public ReplicaWakerTests() => waker = new(
        replica =>
        {
            asked.Add(replica);
            var (silo, state) = replicas[replica];
            return silo == "away" ? throw new TimeoutException("away")
                : Task.FromResult(new ReplicaStatus(replica.ToString(), silo, state, "", "Follower", 1, null, 0, 0, 0, 1));
        },
        () => silos,
        NullLogger.Instance);

    [Fact]
    public async Task One_that_runs_is_left_alone_until_its_silo_dies()
    {
        Assert.Equal([One, Other], await WakeAsync());
        Assert.Empty(await WakeAsync());

        // The silo is gone, its store with it; then it is back under its name, while the dead process is still listed.
        silos.RemoveAt(0);
        replicas[One] = ("away", "");
        Assert.Equal([One], await WakeAsync());
        replicas[One] = ("s1", "founding");
        silos.AddRange([Silo("s1", 2), Silo("s1", 1)]);
        Assert.Equal([One], await WakeAsync());
        replicas[One] = ("s1", "running");
        Assert.Equal([One], await WakeAsync());
        Assert.Empty(await WakeAsync());
    }

    [Fact]
    public async Task One_whose_silo_came_back_before_anybody_looked_is_woken_too()
    {
        await WakeAsync();
        silos[1] = Silo("s2", 2);
        Assert.Equal([Other], await WakeAsync());
        waker.Forget(One);
        Assert.Equal([One], await WakeAsync());
    }

    [Fact]
    public async Task Of_many_that_may_have_ended_each_waking_asks_the_next_batch()
    {
        ReplicaAddress[] many = [.. Enumerable.Range(0, 128).Select(static number => new ReplicaAddress(new("many", number), Here))];
        Array.ForEach(many, replica => replicas[replica] = ("s1", "running"));
        await waker.WakeAsync(many);
        foreach (var batch in new[] { many[..64], many[64..], many[..64] })
        {
            asked.Clear();
            waker.ForgetSome(many);
            await waker.WakeAsync(many);
            Assert.Equal(batch, asked);
        }
    }

    private async Task<ReplicaAddress[]> WakeAsync()
    {
        asked.Clear();
        await waker.WakeAsync([One, Other]);
        return [.. asked];
    }

    private static SiloPlace Silo(string name, int generation) =>
        new(SiloAddress.New(new IPEndPoint(IPAddress.Loopback, name[^1]), generation), name, Here, 1);
}
