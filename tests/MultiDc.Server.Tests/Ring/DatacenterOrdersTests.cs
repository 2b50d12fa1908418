using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Server.Control;
using MultiDc.Server.Tests.Trust;

namespace MultiDc.Server.Tests.Ring;

/// <summary>What an operator can add and remove, and what nothing is written for.</summary>
public sealed class DatacenterOrdersTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly DatacenterId West = new("west");
    private static readonly RingDatacenter AddedWest = new(West, ["w1:30000"]);

    private readonly Check check = new();
    private readonly DatacenterOrders register;
    private RingSnapshot ring = RingSnapshot.Empty.WithMembersOf(East, [new("s", East, 1) { Protocol = 1 }]);

    public DatacenterOrdersTests() => register = new(TwoDatacenters(), TestGate.Open, check);

    [Fact]
    public async Task A_datacenter_is_added_and_removed_and_who_repeats_it_changes_nothing()
    {
        Assert.Equal(new OperatorReply(null, true), await register.AddAsync(AddedWest, ChangeAsync));
        Assert.Equal(AddedWest, Assert.Single(ring.AddedDatacenters));
        Assert.Equal(new OperatorReply(null, false), await register.AddAsync(AddedWest, ChangeAsync));
        Assert.Equal([AddedWest], check.Asked);
        Assert.Equal(new OperatorReply(null, true), await register.RemoveAsync(West, ChangeAsync));
        Assert.Empty(ring.AddedDatacenters);
        Assert.Equal(RejectionReason.UnknownDatacenter, Refusal(await register.RemoveAsync(West, ChangeAsync)).Reason);
    }

    [Theory]
    [InlineData("east", "e1:30000", "cannot add itself")]
    [InlineData("south", "s1:30000", "in the silos' configuration")]
    [InlineData("west", "other:30000", "there is a datacenter 'west' already, with gateways w1:30000")]
    [InlineData("north", "n1", "'n1' is not of the form host:port")]
    [InlineData("north", "", "needs a gateway")]
    [InlineData("North", "n1:30000", "not a valid datacenter name")]
    public async Task What_cannot_be_added_is_refused_before_anybody_connects(string name, string gateways, string reason)
    {
        ring = ring.WithDatacenter(AddedWest);
        var before = ring;
        var reply = await register.AddAsync(new(new(name), [.. gateways.Split(',', StringSplitOptions.RemoveEmptyEntries)]), ChangeAsync);
        Assert.Contains(reason, Refusal(reply).Detail);
        Assert.Empty(check.Asked);
        Assert.Same(before, ring);
    }

    [Fact]
    public async Task Without_a_key_nothing_is_added()
    {
        var open = new DatacenterOrders(TwoDatacenters(), TestGate.Of(""), check);
        Assert.Contains("no MultiDc:SiloKey", Refusal(await open.AddAsync(AddedWest, ChangeAsync)).Detail);
        Assert.Empty(ring.AddedDatacenters);
    }

    [Fact]
    public async Task A_datacenter_that_is_not_as_it_should_be_is_not_added()
    {
        check.Problem = "no silo answers";
        Assert.Equal("no silo answers", Refusal(await register.AddAsync(AddedWest, ChangeAsync)).Detail);
        Assert.Empty(ring.AddedDatacenters);
    }

    [Fact]
    public async Task What_changes_while_the_newcomer_is_looked_at_counts()
    {
        check.Meanwhile = () => ring = ring.WithDatacenter(AddedWest with { Gateways = ["other:30000"] });
        Assert.Contains("there is a datacenter 'west' already", Refusal(await register.AddAsync(AddedWest, ChangeAsync)).Detail);
    }

    [Fact]
    public async Task A_datacenter_with_replicas_or_in_the_configuration_is_not_removed()
    {
        ring = ring.WithDatacenter(AddedWest).WithKeyspace(new("k", 1, [East, West]));
        var before = ring;
        Assert.Contains("has replicas of keyspace 'k'", Refusal(await register.RemoveAsync(West, ChangeAsync)).Detail);
        Assert.Contains("in the configuration of the other silos", Refusal(await register.RemoveAsync(new("south"), ChangeAsync)).Detail);
        Assert.Contains("cannot remove itself", Refusal(await register.RemoveAsync(East, ChangeAsync)).Detail);
        Assert.Same(before, ring);
    }

    [Fact]
    public async Task A_ring_that_does_not_answer_is_told_as_it_is()
    {
        var unknown = new Unknown("no answer");
        Assert.Equal(new OperatorReply(unknown, false), await register.AddAsync(AddedWest, _ => Task.FromResult<WriteResult>(unknown)));
        Assert.Equal(new OperatorReply(unknown, false), await register.RemoveAsync(West, _ => Task.FromResult<WriteResult>(unknown)));
        Assert.Empty(check.Asked);
    }

    [Fact]
    public void A_keyspace_can_be_where_the_ring_has_a_datacenter_and_not_where_one_was_removed()
    {
        var with = ring.WithDatacenter(AddedWest);
        Assert.Same(with, register.Require(with, [East, West]));
        Assert.Throws<ArgumentException>(() => register.Require(with.WithoutDatacenter(West), [East, West]));
    }

    private Task<WriteResult> ChangeAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        ring = change(ring);
        return Task.FromResult<WriteResult>(new Applied(new(1)));
    }

    private static Rejected Refusal(OperatorReply reply) => Assert.IsType<Rejected>(reply.Failure);

    private sealed class Check : INewcomerCheck
    {
        public List<RingDatacenter> Asked { get; } = [];

        public string? Problem { get; set; }

        public Action? Meanwhile { get; set; }

        public Task<string?> FindProblemAsync(RingDatacenter datacenter)
        {
            Asked.Add(datacenter);
            Meanwhile?.Invoke();
            return Task.FromResult(Problem);
        }
    }

    private static FakeLinks TwoDatacenters() => new(East, [East, new("south"), West]) { FoundingDatacenters = [East, new("south")] };
}
