using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using Orleans.Concurrency;
using Orleans.Configuration;

namespace MultiDc.Comparison.Latency;

[Alias("MultiDc.Comparison.ICachedReadGrain")]
internal interface ICachedReadGrain : IGrainWithStringKey
{
    [ReadOnly, CachedRead]
    Task<string> GetClusterAsync();
}

[Alias("MultiDc.Comparison.ILocalReadGrain")]
internal interface ILocalReadGrain : IGrainWithStringKey
{
    [ReadOnly]
    Task<string> GetClusterAsync();
}

/// <summary>A global grain whose key begins with its home cluster.</summary>
internal sealed class CachedReadGrain(IOptions<ClusterOptions> cluster) : Orleans.Grain, ICachedReadGrain
{
    public Task<string> GetClusterAsync() => Task.FromResult(cluster.Value.ClusterId);
}

/// <summary>The same method in a grain that is not global.</summary>
internal sealed class LocalReadGrain(IOptions<ClusterOptions> cluster) : Orleans.Grain, ILocalReadGrain
{
    public Task<string> GetClusterAsync() => Task.FromResult(cluster.Value.ClusterId);
}
