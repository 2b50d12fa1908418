using MultiDc.Client.Hosting;

namespace MultiDc.OrleansProviders;

/// <summary>The options of the membership table of silos, and of the gateway list of clients.</summary>
public sealed class MultiDcClusteringOptions : MultiDcProviderOptions
{
    /// <summary>How long a silo or client that starts keeps trying to reach MultiDc. Default: one minute.</summary>
    public TimeSpan InitializationTimeout { get; set; } = TimeSpan.FromMinutes(1);

    internal override IEnumerable<string> OwnProblems(IServiceProvider services, string name)
    {
        if (services.HostsMultiDc())
        {
            yield return "This silo has both UseMultiDcClustering and UseMultiDc. It would need its own replicas to start, and they need "
                + "the silo. Use other clustering here, such as UseLocalhostClustering or UseRedisClustering. Or remove UseMultiDc, and "
                + "connect to silos that host MultiDc.";
        }

        if (InitializationTimeout <= TimeSpan.Zero)
        {
            yield return $"InitializationTimeout is {InitializationTimeout}. Set a positive time, as hh:mm:ss.";
        }
    }
}
