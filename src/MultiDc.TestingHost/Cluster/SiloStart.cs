using Microsoft.Extensions.Hosting;
using MultiDc.Server.Basics;

namespace MultiDc.TestingHost.Cluster;

/// <summary>
/// Tells when Orleans and MultiDc run in a silo. The application's part of the start comes later, and may wait for the other silos.
/// </summary>
internal sealed record SiloStart(IHostApplicationLifetime Lifetime, ISiloTopology Topology, TaskCompletionSource<SiloStart> Joined)
    : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        Joined.TrySetResult(this);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
