using MultiDc.OrleansStreams.Core;

namespace MultiDc.OrleansStreams.Tests.Core;

/// <summary>A subscription is written as CLUSTER or CLUSTER&lt;HOME. The first of the consumer's subscriptions is absent.</summary>
public sealed class ClusterChoiceTests
{
    [Theory]
    [InlineData("blue", "green", "green<blue")]
    [InlineData("blue blue", "green", "green<blue green<blue")]
    [InlineData("blue", "blue green", "")]
    [InlineData("blue", "", "")]
    [InlineData("eu us", "us", "")]
    [InlineData("eu us", "us asia", "asia<eu")]
    [InlineData("green<blue", "green blue", "blue")]
    [InlineData("green<blue blue", "green blue", "")]
    [InlineData("green<blue", "red", "red<blue")]
    public void A_subscription_moves_to_a_cluster_in_which_its_grain_has_none(string subscriptions, string running, string moved)
    {
        var records = Array.ConvertAll(subscriptions.Split(' '), static text => new SubscriptionRecord(
            new(Guid.NewGuid(), "cart:ada", text.Split('<')[0]), 1, default) { Home = text.Split('<').ElementAtOrDefault(1) });
        records[0] = records[0] with { IsAbsent = true };

        var plan = ClusterChoice.Plan(records[0], records, new Clusters(running.Split(' ', StringSplitOptions.RemoveEmptyEntries)));

        Assert.Equal(moved, string.Join(' ', plan.Select(static one => $"{one.Subscriber.Cluster}<{one.Home}".TrimEnd('<'))));
    }

    private sealed class Clusters(string[] running) : IDeployment
    {
        public IReadOnlyList<Subscriber> ImplicitSubscribers => [];

        public string? UndecidedClass => null;

        public bool IsClusterRunning(string cluster) => running.Contains(cluster);

        public bool IsInOwnCluster(Subscriber implicitSubscriber) => true;

        public IReadOnlyList<string> ClustersOf(Subscriber subscriber) => running;
    }
}
