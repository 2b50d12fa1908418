using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Cleans up after a silo that could not start, in a process that continues, such as a test or the playground.</summary>
internal static class FailedSilo
{
    /// <summary>Starts the host of a silo, and disposes of it if that fails.</summary>
    public static async Task StartOrDisposeAsync(IHost host, CancellationToken cancellationToken = default)
    {
        try
        {
            await host.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await DisposeAsync(host).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Orleans does not stop a silo that never became active. Once the host is disposed of, its grain directory then polls the closed
    /// membership service in a busy loop, which takes a processor until the process exits.
    /// </summary>
    public static async Task DisposeAsync(IHost host)
    {
        var lifecycle = host.Services.GetRequiredService<ISiloLifecycleSubject>();

        // A stopping silo retries its last write to the membership table for this long.
        host.Services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.MaxJoinAttemptTime = TimeSpan.FromTicks(1);

        // In the opposite order, the silo's disposal would wait indefinitely for a stop that it did not begin.
        await ((IAsyncDisposable)host).DisposeAsync().ConfigureAwait(false);
        await lifecycle.OnStop(new CancellationToken(canceled: true)).ConfigureAwait(false);
    }
}
