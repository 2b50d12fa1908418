using MultiDc.OrleansProviders;

namespace MultiDc.OrleansApplications.Tests;

[CrossCluster]
public interface IBranchGrain : IGrainWithStringKey
{
    Task<string> ClusterAsync();

    Task<int> CountAsync();

    /// <summary>Calls another grain of this class in the ordinary way.</summary>
    Task<string> AskAsync(string other);
}

public interface IPrivateBranchGrain : IGrainWithStringKey
{
    Task<int> CountAsync();
}

[CrossCluster]
public interface IHeadOfficeGrain : IGrainWithStringKey
{
    Task<int> CountAsync();
}

[ClusterGrain]
public sealed class BranchGrain(ILocalSiloDetails silo) : Grain, IBranchGrain, IPrivateBranchGrain
{
    public Task<string> ClusterAsync() => Task.FromResult(silo.ClusterId);

    public Task<string> AskAsync(string other) => GrainFactory.GetGrain<IBranchGrain>(other).ClusterAsync();

    public Task<int> CountAsync() => Task.FromResult(1);
}

public sealed class HeadOfficeGrain : Grain, IHeadOfficeGrain
{
    public Task<int> CountAsync() => Task.FromResult(1);
}

[Collection(nameof(SharedSystem))]
[Trait("Tier", "cluster")]
public sealed class CrossClusterTests(SharedSystem system)
{
    private static readonly string[] Settings =
        ["MultiDc:Orleans:CreateKeyspaces=true", "MultiDc:Orleans:StartupTimeout=5m", "MultiDc:Orleans:LeaseTime=1m"];

    [Fact]
    public async Task A_silo_calls_a_cluster_grain_in_the_cluster_that_it_names()
    {
        using var first = Hosts.Silo("chain", system.Cluster.SettingsFor("dc1"), Settings);
        using var second = Hosts.Silo("chain", system.Cluster.SettingsFor("dc2"), Settings);
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        var clusters = first.Services.GetRequiredService<IApplicationClusters>();
        var grains = first.Services.GetRequiredService<IGrainFactory>();
        var branch = grains.GetGrain<IBranchGrain>("a");

        Assert.Equal("chain-dc2", await CallAsync("chain-dc2", static one => one.ClusterAsync()));
        Assert.Equal("chain-dc2", await CallAsync("chain-dc2", static one => one.AskAsync("b")));
        Assert.Equal("chain-dc1", await CallAsync("chain-dc1", static one => one.ClusterAsync()));
        Assert.Equal("chain-dc1", await branch.ClusterAsync());
        Assert.Equal(["chain-dc1", "chain-dc2"], clusters.Running);

        var unknown = await Assert.ThrowsAsync<GlobalGrainUnavailableException>(
            () => clusters.CallAsync("chain-dc3", branch, static one => one.ClusterAsync()));
        var unmarked = await Assert.ThrowsAsync<ArgumentException>(
            () => clusters.CallAsync("chain-dc2", grains.GetGrain<IPrivateBranchGrain>("a"), static one => one.CountAsync()));
        var global = await Assert.ThrowsAsync<ArgumentException>(
            () => clusters.CallAsync("chain-dc2", grains.GetGrain<IHeadOfficeGrain>("a"), static one => one.CountAsync()));
        Assert.Contains("chain-dc3", unknown.Message);
        Assert.Contains("[CrossCluster]", unmarked.Message);
        Assert.Contains("[ClusterGrain]", global.Message);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());

        // Until the link is open, calls are refused.
        Task<string> CallAsync(string cluster, Func<IBranchGrain, Task<string>> call) => MultiDc.Testing.Cluster.Poll.UntilAsync(
            $"{cluster} answers",
            async () =>
            {
                try
                {
                    return await clusters.CallAsync(cluster, branch, call);
                }
                catch (GlobalGrainUnavailableException refusal)
                {
                    return refusal.Message;
                }
            },
            static seen => seen.StartsWith("chain"), static seen => seen, TimeSpan.FromMinutes(2));
    }
}
