using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>One system for the tests that need no WAN: a silo in each of three datacenters.</summary>
public sealed class SmallSystem : IAsyncLifetime
{
    private readonly LocalDatacenters local = new(null);

    public Task InitializeAsync() => local.DoAsync("up", "--no-build", "--loopback", "--silos", "1", "--shards", "4");

    public async Task DisposeAsync()
    {
        local.Output = null;
        await local.DisposeAsync();
    }

    /// <summary>Starts whatever an earlier test has killed, and waits until all replicas run.</summary>
    internal async Task<LocalDatacenters> UseAsync(ITestOutputHelper output)
    {
        local.Output = output;
        foreach (var datacenter in new[] { "dc1", "dc2", "dc3" })
        {
            await local.DoAsync("start-dc", datacenter);
        }

        await local.DoAsync("multidc", "dc1", "status", "--wait", "safe", "--timeout", "120");
        return local;
    }
}

/// <summary>The tests that share a <see cref="SmallSystem"/>, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class SmallSystemTests : ICollectionFixture<SmallSystem>
{
    public const string Name = "small system";
}
