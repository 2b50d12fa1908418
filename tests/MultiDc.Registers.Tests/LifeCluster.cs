using Microsoft.Extensions.DependencyInjection;
using MultiDc.Server.Basics;

namespace MultiDc.Registers.Tests;

/// <summary>Three datacenters with TLS and rights, for tests that rebuild and restore keyspaces of their own.</summary>
public sealed class LifeCluster : IAsyncLifetime, IIncomingGrainCallFilter
{
    private volatile bool isSealed;

    public MultiDcTestCluster Cluster { get; private set; } = null!;

    /// <summary>While there is one, no acceptor tells its rows after a seal. It completes when somebody asks for them.</summary>
    public TaskCompletionSource? CopyStop { get; set; }

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new()
    {
        UseTls = true,
        ShardCount = 1,
        ConfigureClient = static options => options.DefaultTimeout = TimeSpan.FromSeconds(25),
        ConfigureSiloOptions = static options => options.ShowCallsToFilters = true,
        ConfigureSilo = silo => silo.Services.AddSingleton<IIncomingGrainCallFilter>(this),
    });

    public Task DisposeAsync() => Cluster.DisposeAsync().AsTask();

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context)
    {
        var (stop, method) = (CopyStop, context.InterfaceMethod?.Name);
        if (stop is not null && method == nameof(IAcceptorGrain.SealAsync))
        {
            isSealed = true;
        }

        if (stop is null || !isSealed || method != nameof(IAcceptorGrain.ReadRowsAsync))
        {
            return context.Invoke();
        }

        stop.TrySetResult();
        throw new TimeoutException("the test stops the copy");
    }
}
