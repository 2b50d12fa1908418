using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;

namespace MultiDc.TestingHost.Tests;

/// <summary>Orleans does not stop a silo whose start has failed, and its grain directory would keep a processor busy.</summary>
[Trait("Tier", "cluster")]
public sealed class FailedStartTests
{
    private readonly ConcurrentDictionary<SiloAddress, bool> isRunning = new();

    [Fact]
    public async Task A_silo_that_cannot_start_stops_the_services_that_it_has_started()
    {
        await Assert.ThrowsAsync<InvalidDataException>(
            () => MultiDcTestCluster.StartAsync(new() { Datacenters = ["dc1"], ConfigureSilo = FailBeforeBecomingActive }));

        Assert.False(Assert.Single(isRunning).Value);
    }

    [Fact]
    public async Task So_does_the_silo_of_an_application()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { Datacenters = ["dc1"], ShardCount = 1 });

        await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartApplicationAsync("shop", FailBeforeBecomingActive));

        Assert.False(Assert.Single(isRunning).Value);
    }

    private void FailBeforeBecomingActive(ISiloBuilder silo) => silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
        services => new Failure(services.GetRequiredService<ILocalSiloDetails>().SiloAddress, isRunning));

    private sealed class Failure(SiloAddress silo, ConcurrentDictionary<SiloAddress, bool> isRunning)
        : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            // The grain directory starts and stops in the same stage.
            lifecycle.Subscribe(nameof(Failure), ServiceLifecycleStage.RuntimeServices, _ => Record(true), _ => Record(false));
            lifecycle.Subscribe(nameof(Failure), ServiceLifecycleStage.BecomeActive - 1, static _ => throw new InvalidDataException());
        }

        private Task Record(bool runs)
        {
            isRunning[silo] = runs;
            return Task.CompletedTask;
        }
    }
}
