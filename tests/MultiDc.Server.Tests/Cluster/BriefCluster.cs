using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>
/// Clusters whose tests see the founding, and do not depend on how silos stop. A silo that stops waits up to 30 s for the answers of those
/// that have stopped before. Tests that stop silos in good order need a <see cref="MultiDcTestCluster"/> as it is.
/// </summary>
internal static class BriefCluster
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Starts one. Its silos wait for no more than two seconds when they stop.</summary>
    public static Task<MultiDcTestCluster> StartAsync(MultiDcTestClusterOptions? options = null)
    {
        options ??= new();
        return MultiDcTestCluster.StartAsync(options with
        {
            WaitsForFounding = false,
            ConfigureSilo = silo =>
            {
                silo.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Patience);
                options.ConfigureSilo?.Invoke(silo);
            },
        });
    }
}
