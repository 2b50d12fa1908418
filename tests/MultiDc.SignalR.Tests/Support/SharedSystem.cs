namespace MultiDc.SignalR.Tests.Support;

/// <summary>Three datacenters. Each test has its own application.</summary>
public sealed class SharedSystem : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 1 });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[CollectionDefinition(nameof(SharedSystem))]
public sealed class SharedSystemTests : ICollectionFixture<SharedSystem>;
