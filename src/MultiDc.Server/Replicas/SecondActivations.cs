using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Transport;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Activates replicas of this silo a second time, unknown to the activation that runs. The second activation opens the store and takes
/// part, until the first one's successor does the same. For drills, see <see cref="MultiDcOptions.UnsafeSecondActivationPeriod"/>.
/// </summary>
internal sealed partial class SecondActivations(
    ReplicaFounder founder, GroupContacts contacts, ReplicaPumpFactory pumps, LocalReplicas locals, IDatacenterLinks links,
    IOptions<MultiDcOptions> options, TimeProvider time, ILogger<SecondActivations> logger) : BackgroundService
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(options.Value.UnsafeSecondActivationPeriod, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            ReplicaAddress[] running = [.. locals.All];
            if (running.Length == 0)
            {
                continue;
            }

            var replica = running[Random.Shared.Next(running.Length)];
            try
            {
                if (await founder.TryOpenAsync(replica) is Opened opened)
                {
                    await ActivateAsync(replica, opened, stoppingToken);
                }
            }
            catch (Exception exception)
            {
                stoppingToken.ThrowIfCancellationRequested();
                LogEnded(logger, replica, exception.Message);
            }
        }
    }

    private async Task ActivateAsync(ReplicaAddress replica, Opened opened, CancellationToken stoppingToken)
    {
        LogActivated(logger, replica, opened.Storage.Epoch.Value);
        var isRunning = false;
        try
        {
            var known = opened.Known;
            var places = contacts.FindPlaces(replica, opened, () => known);
            await using var presenting =
                contacts.NewHandshake(replica, opened, places, static () => Task.FromResult<NotHere?>(null), logger);
            presenting.Start();
            await Task.WhenAny(presenting.Accepted, presenting.Refused, Task.Delay(Patience, time, stoppingToken));
            if (!presenting.Accepted.IsCompleted)
            {
                return;
            }

            isRunning = true;
            var second = pumps.Start(opened.MemberAt(replica), opened, opened.MembersIn(() => links.Datacenters), logger);
            await using var pump = second.Pump;
            locals.Add(replica, second);
            try
            {
                await Task.WhenAny(pump.Completion, presenting.Refused, Task.Delay(Patience, time, stoppingToken));
            }
            finally
            {
                locals.Remove(replica, second);
            }
        }
        finally
        {
            if (!isRunning)
            {
                await opened.Storage.DisposeAsync();
            }
        }
    }

    [LoggerMessage(1123, LogLevel.Warning, "Replica {Replica} is activated a second time on purpose, as opening {Epoch}")]
    private static partial void LogActivated(ILogger logger, ReplicaAddress replica, ulong epoch);

    [LoggerMessage(1124, LogLevel.Information, "The second activation of replica {Replica} ended: {Reason}")]
    private static partial void LogEnded(ILogger logger, ReplicaAddress replica, string reason);
}
