using System.Diagnostics.CodeAnalysis;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Links;

/// <summary>Which way a client's calls go: its own, or through a datacenter that passes them on.</summary>
public sealed class ClientLinkTests
{
    private readonly Way own = new("own");
    private readonly Way relay = new("relay");
    private bool hasRelay = true;

    [Fact]
    public void Without_a_gateway_of_its_own_what_is_for_replicas_is_passed_on_and_nothing_else()
    {
        var link = Link(null);
        Assert.True(link.IsUp);
        Assert.True(link.TryGetGrain<IReplicaGrain>("default/0@dc2", out _));
        Assert.Equal(["relay IReplicaRelayGrain default/0@dc2"], relay.Asked);
        Assert.False(link.TryGetGrain<IRingGrain>("dc2", out _));
        hasRelay = false;
        Assert.False(link.IsUp);
        Assert.False(link.TryGetGrain<IReplicaGrain>("default/0@dc2", out _));
    }

    [Fact]
    public void The_own_way_comes_first_and_the_relay_replaces_it_as_soon_as_it_is_down()
    {
        var link = Link(own);
        Assert.True(link.TryGetGrain<IReplicaGrain>("r", out _));
        own.IsUp = false;
        Assert.True(link.IsUp);
        Assert.True(link.TryGetGrain<IReplicaGrain>("r", out _));
        Assert.False(link.TryGetGrain<IBundleGrain>("dc2", out _));
        own.IsUp = true;
        Assert.True(link.TryGetGrain<IReplicaGrain>("r", out _));
        Assert.Equal(["own IReplicaGrain r", "own IReplicaGrain r"], own.Asked);
        Assert.Equal(["relay IReplicaRelayGrain r"], relay.Asked);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_link_that_keeps_stalling_is_replaced_only_by_a_steady_relay(bool isRelaySteady)
    {
        own.IsSteady = false;
        relay.IsSteady = isRelaySteady;
        Assert.True(Link(own).TryGetGrain<IReplicaGrain>("r", out _));
        Assert.Single(isRelaySteady ? relay.Asked : own.Asked);
    }

    [Theory]
    [InlineData(30, 250, 5, false)]
    [InlineData(30, 250, 40, true)]
    [InlineData(30, 250, 0.1, true)]
    [InlineData(30, 150, 5, true)]
    [InlineData(1, 250, 5, true)]
    public void A_distant_link_is_unsteady_after_two_separate_stalls(int usualMs, int silenceMs, double secondsBetween, bool isSteady)
    {
        var stalls = new LinkStalls();
        var silence = TimeSpan.FromMilliseconds(silenceMs);
        var later = TimeSpan.FromSeconds(1 + secondsBetween);
        stalls.NoteAnswer(silence, TimeSpan.FromMilliseconds(usualMs), TimeSpan.FromSeconds(1));
        stalls.NoteAnswer(silence, TimeSpan.FromMilliseconds(usualMs), later);
        Assert.Equal(isSteady, !stalls.IsUnsteady(later));
        Assert.False(stalls.IsUnsteady(later + LinkStalls.Memory));
    }

    [Fact]
    public void A_second_stall_counts_although_its_ping_was_sent_during_the_first()
    {
        var stalls = new LinkStalls();
        stalls.NoteAnswer(TimeSpan.FromMilliseconds(500), TimeSpan.FromMilliseconds(30), TimeSpan.FromSeconds(1));
        stalls.NoteAnswer(TimeSpan.FromMilliseconds(600), TimeSpan.FromMilliseconds(30), TimeSpan.FromSeconds(1.5));
        Assert.True(stalls.IsUnsteady(TimeSpan.FromSeconds(30)));
    }

    [Theory]
    [InlineData(30, true)]
    [InlineData(1, false)]
    [InlineData(null, false)]
    public void A_timeout_makes_a_distant_link_unsteady_for_a_short_time(int? usualMs, bool isUnsteady)
    {
        var stalls = new LinkStalls();
        var now = TimeSpan.FromSeconds(10);
        stalls.NoteTimeout(usualMs is { } ms ? TimeSpan.FromMilliseconds(ms) : null, now);
        Assert.Equal(isUnsteady, stalls.IsUnsteady(now + TimeSpan.FromSeconds(4)));
        Assert.False(stalls.IsUnsteady(now + LinkStalls.Probation));
    }

    [Fact]
    public void A_timeout_does_not_shorten_the_memory_of_earlier_stalls()
    {
        var stalls = new LinkStalls();
        var usual = TimeSpan.FromMilliseconds(30);
        stalls.NoteAnswer(TimeSpan.FromMilliseconds(250), usual, TimeSpan.FromSeconds(1));
        stalls.NoteAnswer(TimeSpan.FromMilliseconds(250), usual, TimeSpan.FromSeconds(2));
        stalls.NoteTimeout(usual, TimeSpan.FromSeconds(3));
        Assert.True(stalls.IsUnsteady(TimeSpan.FromSeconds(30)));
    }

    private IDatacenterLink Link(IDatacenterLink? way) =>
        new ClientLink(new("dc2"), way, _ => hasRelay ? new(relay, relay.IsSteady) : null);

    private sealed class Way(string name) : IDatacenterLink, IReplicaRelayGrain
    {
        public List<string> Asked { get; } = [];

        public DatacenterId Datacenter => new("dc1");

        public bool IsUp { get; set; } = true;

        public bool IsSteady { get; set; } = true;

        public bool TryGetGrain<TGrain>(string key, [NotNullWhen(true)] out TGrain? grain)
            where TGrain : class, IGrainWithStringKey
        {
            Asked.Add($"{name} {typeof(TGrain).Name} {key}");
            grain = (TGrain)(object)this;
            return true;
        }

        public Task<OpenSessionReply> OpenSessionAsync(OpenSessionRequest request) => throw new NotSupportedException();

        public Task<WriteResult> WriteAsync(WriteRequest request) => throw new NotSupportedException();

        public Task<WriteManyReply> WriteManyAsync(WriteManyRequest request) => throw new NotSupportedException();

        public Task<ReadResult> ReadAsync(ReadRequest request) => throw new NotSupportedException();

        public Task<ReadManyReply> ReadManyAsync(ReadManyRequest request) => throw new NotSupportedException();

        public Task<ReadResult> ReadStaleAsync(StaleReadRequest request) => throw new NotSupportedException();

        public Task<ReadResult> ReadAtLeastAsync(ReadAtLeastRequest request) => throw new NotSupportedException();

        public Task<ReadResult> ReadByFollowerAsync(ReadRequest request) => throw new NotSupportedException();

        public Task<ScanReply> ScanAsync(ScanRequest request) => throw new NotSupportedException();

        public Task<LeaseReply> ReadLeaseAsync(LeaseReadRequest request) => throw new NotSupportedException();

        public Task<WatchReply> WatchAsync(WatchRequest request) => throw new NotSupportedException();

        public Task<ReplicaStatus> GetStatusAsync() => throw new NotSupportedException();

        public Task<bool> TransferLeadershipAsync(DatacenterId to) => throw new NotSupportedException();
    }
}
