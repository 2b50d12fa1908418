using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Replicas.Replacements;
using MultiDc.Server.Ring;
using MultiDc.Server.Tests.Openings;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Replacements;

/// <summary>A new home that reaches nobody but itself.</summary>
public sealed class GroupJoinerTests
{
    [Theory]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task One_that_leads_itself_tells_itself_how_far_it_is(bool isSettled, bool isMember)
    {
        await using var joiner = await JoinerAsync(replaces: true, new(isSettled ? JoinOutcome.Settled : JoinOutcome.UnderWay, isMember, "so it is"));
        joiner.Start();
        Assert.Equal(isMember, joiner.Member.IsCompleted);
        Assert.Equal(!isSettled, joiner.Detail == "so it is");
        Assert.False(joiner.Refused.IsCompleted);
    }

    [Fact]
    public async Task One_that_would_be_a_witness_where_there_was_none_is_refused()
    {
        await using var joiner = await JoinerAsync(replaces: true, new(JoinOutcome.Refused, false, "no witness"));
        joiner.Start();
        Assert.Contains("no witness", (await joiner.Refused).Detail);
        Assert.False(joiner.Member.IsCompleted);
    }

    [Fact]
    public async Task A_founder_asks_nobody()
    {
        await using var joiner = await JoinerAsync(replaces: false, null);
        joiner.Start();
        Assert.True(joiner.Member.IsCompleted);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public async Task A_voter_whose_removal_is_not_committed_takes_part_without_a_leader(ulong commit, bool takesPart)
    {
        var store = new MemoryReplicaStore(new(new("test", Guid.NewGuid())));
        var self = GroupMembers.IdOf(OpeningsWorld.A.Datacenter, store.Identity.StoreId);
        var name = new ReplicaName(OpeningsWorld.A.ToString());
        var storage = (await store.OpenAsync(name, new(GroupConfiguration.None with { Voters = [self] })))!;
        var payload = new System.Buffers.ArrayBufferWriter<byte>();
        ConfigurationCodec.Encode(GroupConfiguration.None with { Voters = [new(7)] }, payload);
        var removal = new LogEntry(new(new(1), new(1)), EntryKind.Configuration, payload.WrittenMemory);
        await storage.WriteAsync(new() { HardState = new(new(1), ReplicaId.None, new(commit)), Entries = [removal] });

        await using var joiner = JoinerOf(store, (await store.OpenAsync(name, null))!, self, new(JoinOutcome.NotLeader, false, ""));
        joiner.Start();

        Assert.Equal(takesPart, joiner.Member.IsCompleted);
    }

    [Fact]
    public async Task The_leader_is_looked_for_where_the_ring_lists_replicas_now()
    {
        var asked = new List<DatacenterId>();
        await using var joiner = await JoinerAsync(
            replaces: true, new(JoinOutcome.UnderWay, true, ""), asked, [OpeningsWorld.A.Datacenter, new("d")]);
        joiner.Start();
        Assert.Equal([new("d")], asked);
    }

    private static async Task<GroupJoiner> JoinerAsync(
        bool replaces, JoinReply? ofItself, List<DatacenterId>? asked = null, params ImmutableArray<DatacenterId> listed)
    {
        var store = new MemoryReplicaStore(new(new("test", Guid.NewGuid())));
        var storage = (await store.OpenAsync(new(OpeningsWorld.A.ToString()), new(GroupConfiguration.None)))!;
        ReplicaId? replacement = replaces ? GroupMembers.IdOf(OpeningsWorld.A.Datacenter, store.Identity.StoreId) : null;
        return JoinerOf(store, storage, replacement, ofItself, asked, listed);
    }

    private static GroupJoiner JoinerOf(
        MemoryReplicaStore store, IReplicaStorage storage, ReplicaId? replacement, JoinReply? ofItself, List<DatacenterId>? asked = null,
        ImmutableArray<DatacenterId> listed = default)
    {
        var opened = new Opened(storage, new(HashRange.Full, [OpeningsWorld.A.Datacenter, OpeningsWorld.B, OpeningsWorld.C], []), Guid.NewGuid())
        {
            Replacement = replacement,
        };
        var links = new FakeLinks(OpeningsWorld.A.Datacenter, [OpeningsWorld.A.Datacenter, OpeningsWorld.B, OpeningsWorld.C])
        {
            LinkTo = datacenter =>
            {
                asked?.Add(datacenter);
                return null;
            },
        };
        var policies = new RingView(Options.Create(new MultiDcOptions()));
        if (!listed.IsDefaultOrEmpty)
        {
            policies.Learn(RingSnapshot.Empty.WithKeyspace(new(OpeningsWorld.A.Shard.Keyspace, 1, listed)));
        }

        var places = new GroupPlaces(OpeningsWorld.A, opened, links, policies, () => opened.Known);
        return new(
            OpeningsWorld.A, opened, places, null!, store.Identity.StoreId, links, TestGate.Open.Own, new FakeTimeProvider(),
            NullLogger.Instance)
        {
            AskSelf = _ => Task.FromResult(ofItself ?? throw new InvalidOperationException("nobody is asked")),
        };
    }
}
