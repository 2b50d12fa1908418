using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Replicas.Placement;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Ring;

/// <summary>The newest ring that the silos of a datacenter have seen, while some of them are away.</summary>
public sealed class RingRecallTests : ISiloTopology, ISiloStores
{
    private static readonly DatacenterId East = new("east");
    private static readonly RingSnapshot Old = RingSnapshot.Empty.WithMembersOf(East, [new("one", East, 1), new("two", East, 1)]);
    private static readonly RingSnapshot New = Old.WithKeyspace(new("k", 1, [East]));

    private readonly FakeLinks links = new(East, [East]);
    private readonly FakeTimeProvider time = new();
    private readonly Dictionary<string, RingSnapshot?> seen = new() { ["one"] = Old, ["two"] = New };
    private readonly HashSet<string> running = ["one", "two"];

    [Fact]
    public async Task The_newest_one_counts_and_a_silo_that_does_not_answer_may_have_it()
    {
        var recall = new RingRecall(this, this, links, time);
        Assert.Same(New, await recall.FindAsync());
        seen.Remove("two");
        await Assert.ThrowsAsync<KeyNotFoundException>(recall.FindAsync);
    }

    [Fact]
    public async Task Silos_that_start_together_wait_for_each_other_but_not_forever()
    {
        var recall = new RingRecall(this, this, links, time);
        running.Remove("two");
        Assert.Contains("have not started yet: two", (await Assert.ThrowsAsync<InvalidOperationException>(recall.FindAsync)).Message);
        time.Advance(RingRecall.StartingTime);
        Assert.Same(Old, await recall.FindAsync());
    }

    [Fact]
    public async Task A_datacenter_without_silos_that_can_answer_does_not_say_that_there_was_no_ring()
    {
        running.Clear();
        await Assert.ThrowsAsync<InvalidOperationException>(new RingRecall(this, this, links, time).FindAsync);
    }

    [Fact]
    public async Task Before_the_first_ring_its_version_is_zero()
    {
        (seen["one"], seen["two"]) = (null, null);
        Assert.Equal(default, (await new RingRecall(this, this, links, time).FindAsync()).Version);
    }

    long ISiloTopology.View => 0;

    IReadOnlyList<SiloPlace> ISiloTopology.SilosOf(DatacenterId datacenter) =>
        [.. running.Select(static name => new SiloPlace(SiloAddress.Zero, name, East, 1) { Protocol = SiloProtocol.Current })];

    string ISiloTopology.Describe() => throw new NotSupportedException();

    Task<IReadOnlyList<RingSnapshot?>> ISiloStores.GetRingsAsync(IReadOnlyList<SiloPlace> silos) =>
        Task.FromResult<IReadOnlyList<RingSnapshot?>>([.. silos.Select(silo => seen[silo.Name])]);

    Task<RingSnapshot?> ISiloStores.GetNewestRingAsync(IReadOnlyList<SiloPlace> silos) => throw new NotSupportedException();

    Task<bool> ISiloStores.MayHaveAsync(IReadOnlyList<SiloPlace> silos, Guid storeId, string asking) => throw new NotSupportedException();

    Task<IReadOnlyList<Guid?>> ISiloStores.GetStoresAsync(IReadOnlyList<SiloPlace> silos) => throw new NotSupportedException();

    Task ISiloStores.ReleaseAsync(IReadOnlyList<SiloPlace> silos, ReplicaAddress replica) => throw new NotSupportedException();

    Task<bool> ISiloStores.GiveUpRivalAsync(IReadOnlyList<SiloPlace> silos, string lost) => throw new NotSupportedException();
}
