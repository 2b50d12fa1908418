namespace MultiDc.OrleansStreams.Core;

/// <summary>Decides in which cluster an explicit subscription is delivered. For a global grain, the cluster has no effect.</summary>
internal static class ClusterChoice
{
    /// <summary>Hands the subscription of a lost cluster to the cluster in which the same grain has resumed it.</summary>
    public static SubscriptionRecord FailOver(SubscriptionRecord record, Func<string, bool> isRunning)
    {
        if (record is not { Subscriber.Cluster: { } lost, Standby: { } standby } || isRunning(lost) || !isRunning(standby))
        {
            return record;
        }

        return MoveTo(standby, record) with { Standby = lost };
    }

    /// <summary>A quick test that rules out most subscriptions.</summary>
    public static bool MayMove(SubscriptionRecord record, IDeployment deployment)
    {
        var hasHomeReturned = record.Home is { } home && deployment.IsClusterRunning(home);
        return (record.IsAbsent || hasHomeReturned) && record.Subscriber is { IsImplicit: false, IsClient: false };
    }

    /// <summary>Returns the changed records. A grain's subscriptions move together, because it resumes them together.</summary>
    /// <param name="record">The subscription that may have to move.</param>
    /// <param name="ofConsumer">All subscriptions of its consumer to this stream.</param>
    /// <param name="deployment">Knows the clusters.</param>
    public static SubscriptionRecord[] Plan(SubscriptionRecord record, SubscriptionRecord[] ofConsumer, IDeployment deployment)
    {
        // A grain may have resumed the subscription before the lease of the lost cluster had expired.
        if (record.IsAbsent && FailOver(record, deployment.IsClusterRunning) is var taken && taken != record)
        {
            return [taken];
        }

        if (FindTarget(record, ofConsumer, deployment.ClustersOf(record.Subscriber)) is not { } target)
        {
            return [];
        }

        var together = Array.FindAll(ofConsumer, one => one.Subscriber.Cluster == record.Subscriber.Cluster && one.Home == record.Home);
        return Array.ConvertAll(together, one => MoveTo(target, one with { Home = one.Home ?? one.Subscriber.Cluster }));
    }

    private static string? FindTarget(SubscriptionRecord record, SubscriptionRecord[] ofConsumer, IReadOnlyList<string> clusters)
    {
        // Where the same grain has subscribed on its own, it would get every event twice.
        var free = clusters.Where(cluster => !Array.Exists(ofConsumer, one => one.Subscriber.Cluster == cluster)).ToList();
        if (record.Home is { } home && free.Contains(home))
        {
            return home;
        }

        var isStranded = record.IsAbsent && !clusters.Contains(record.Subscriber.Cluster);
        return isStranded ? free.FirstOrDefault() : null;
    }

    private static SubscriptionRecord MoveTo(string cluster, SubscriptionRecord record) => record with
    {
        Subscriber = record.Subscriber with { Cluster = cluster },
        Home = record.Home == cluster ? null : record.Home,
    };
}
