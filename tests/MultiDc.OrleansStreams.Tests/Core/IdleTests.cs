using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Core;

public sealed class IdleTests
{
    [Theory]
    [InlineData(false, 59, false)]
    [InlineData(false, 60, true)]
    [InlineData(true, 2, true)]
    public void A_stream_becomes_idle_sooner_in_a_crowded_silo(bool isCrowded, int seconds, bool isIdle)
    {
        var state = new StreamState(new("events:plain:key"), [], revision: 1, new OneCluster(), new()) { IsSiloCrowded = isCrowded };
        var first = state.Begin(default);
        state.Decide(first, new StreamRequest.Publish(Guid.Empty, 1, [new([1], [])]));
        state.Finish(first, isOwnerBusy: false);
        state.Confirm(first, writtenRevision: 2, TimeSpan.Zero);

        var later = state.Begin(new(TimeSpan.FromSeconds(seconds), 0));

        Assert.Equal(isIdle, state.Finish(later, isOwnerBusy: false));
    }

    private sealed class OneCluster : IDeployment
    {
        public IReadOnlyList<Subscriber> ImplicitSubscribers => [];

        public string? UndecidedClass => null;

        public bool IsClusterRunning(string cluster) => true;

        public bool IsInOwnCluster(Subscriber implicitSubscriber) => true;

        public IReadOnlyList<string> ClustersOf(Subscriber subscriber) => [];
    }
}
