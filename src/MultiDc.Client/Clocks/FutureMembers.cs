using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace MultiDc.Client.Clocks;

/// <summary>
/// Lets a silo join its cluster after a clock was set back. Orleans derives a silo's generation from the clock, so it would mistake the
/// previous run for a successor and stop. It would also wait for a killed silo whose last heartbeat lies in the future.
/// </summary>
internal sealed partial class FutureMembers<TLifecycle>(
    IServiceProvider services, ILocalSiloDetails silo, ILoggerFactory logs, bool isDevelopment)
    : ILifecycleParticipant<TLifecycle>
    where TLifecycle : ILifecycleObservable
{
    private const int MaxWrites = 100;

    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(30);

    // A generation counts the seconds from this date to the silo's start.
    private static readonly DateTime GenerationEpoch = new(2022, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly ILogger logger = logs.CreateLogger(typeof(OrleansClocks));

    // Orleans first reads the table in the next stage.
    public void Participate(TLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(FutureMembers<>), ServiceLifecycleStage.RuntimeGrainServices - 1, StartAsync);

    /// <summary>Returns the next entry to write, or null if the silo can join.</summary>
    private static MembershipEntry? NextCorrection(IReadOnlyList<MembershipEntry> entries, ILocalSiloDetails silo, DateTime now)
    {
        foreach (var entry in entries.Where(static entry => entry.Status != SiloStatus.Dead))
        {
            // A real successor cannot have started in the future, because it would share this machine's clock.
            if (entry.SiloAddress.IsSuccessorOf(silo.SiloAddress) && GenerationEpoch.AddSeconds(entry.SiloAddress.Generation) > now)
            {
                return Redated(entry, SiloStatus.Dead, now);
            }

            if (entry.StartTime > now + Tolerance || entry.IAmAliveTime > now + Tolerance)
            {
                return Redated(entry, entry.Status, now);
            }
        }

        if (entries.Any(entry => entry.SiloAddress.Equals(silo.SiloAddress))
            || !entries.Any(entry => entry.Status == SiloStatus.Dead && entry.SiloAddress.IsSuccessorOf(silo.SiloAddress)))
        {
            return null;
        }

        // Orleans looks for a dead successor only if a silo has no entry of its own.
        return new()
        {
            SiloAddress = silo.SiloAddress,
            SiloName = silo.Name,
            HostName = silo.DnsHostName,
            ProxyPort = silo.GatewayAddress?.Endpoint.Port ?? 0,
            Status = SiloStatus.Joining,
            SuspectTimes = [],
            StartTime = now,
            IAmAliveTime = now,
        };
    }

    private static MembershipEntry Redated(MembershipEntry entry, SiloStatus status, DateTime now) => new()
    {
        SiloAddress = entry.SiloAddress,
        SiloName = entry.SiloName,
        HostName = entry.HostName,
        RoleName = entry.RoleName,
        UpdateZone = entry.UpdateZone,
        FaultZone = entry.FaultZone,
        ProxyPort = entry.ProxyPort,
        Status = status,
        SuspectTimes = entry.SuspectTimes,
        StartTime = entry.StartTime < now ? entry.StartTime : now,
        IAmAliveTime = now,
    };

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        // A development cluster keeps its table in a silo, which cannot be called yet.
        if (isDevelopment || services.GetService<IMembershipTable>() is not { } table)
        {
            return;
        }

        await table.InitializeMembershipTableAsync(true, cancellationToken).ConfigureAwait(false);
        try
        {
            await CorrectAsync(table, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            // Orleans retries its own first read for minutes, and most starts need no correction.
            LogNotChecked(logger, exception.Message);
        }
    }

    private async Task CorrectAsync(IMembershipTable table, CancellationToken cancellationToken)
    {
        var settled = await FindLiveSilosAheadAsync(table, cancellationToken).ConfigureAwait(false);
        for (var writes = 0; writes < MaxWrites; writes++)
        {
            var read = await table.ReadAllAsync(cancellationToken).ConfigureAwait(false);
            var entries = read.Members.Select(static member => member.Item1).Where(entry =>
                !settled.Contains(entry.SiloAddress) || entry.SiloAddress.Endpoint.Equals(silo.SiloAddress.Endpoint));

            // Orleans writes the system's time into the table, whatever clock is registered.
            if (NextCorrection([.. entries], silo, TimeProvider.System.GetUtcNow().UtcDateTime) is not { } correction)
            {
                return;
            }

            if (await WriteAsync(table, read, correction, cancellationToken).ConfigureAwait(false))
            {
                settled.Add(correction.SiloAddress);
                LogCorrected(logger, correction.SiloAddress, correction.Status);
            }
        }
    }

    // This silo's clock may be the wrong one. Backdating live silos would lower the number of votes that evicts one.
    private async Task<HashSet<SiloAddress>> FindLiveSilosAheadAsync(IMembershipTable table, CancellationToken cancellationToken)
    {
        var limit = TimeProvider.System.GetUtcNow().UtcDateTime + Tolerance;
        var before = await table.ReadAllAsync(cancellationToken).ConfigureAwait(false);
        var heartbeats = before.Members.Select(static member => member.Item1)
            .Where(entry => entry.Status != SiloStatus.Dead && !entry.SiloAddress.Endpoint.Equals(silo.SiloAddress.Endpoint))
            .Where(entry => entry.IAmAliveTime > limit)
            .ToDictionary(static entry => entry.SiloAddress, static entry => entry.IAmAliveTime);
        if (heartbeats.Count == 0)
        {
            return [];
        }

        var period = services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.IAmAliveTablePublishTimeout;
        await Task.Delay(2 * period, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        var after = await table.ReadAllAsync(cancellationToken).ConfigureAwait(false);
        return [.. heartbeats.Keys.Where(address => after.TryGet(address)?.Item1.IAmAliveTime != heartbeats[address])];
    }

    private static async Task<bool> WriteAsync(
        IMembershipTable table, MembershipTableData read, MembershipEntry entry, CancellationToken cancellationToken)
    {
        if (read.TryGet(entry.SiloAddress) is not { Item2: var etag })
        {
            return await table.InsertRowAsync(entry, read.Version.Next(), cancellationToken).ConfigureAwait(false);
        }

        if (!await table.UpdateRowAsync(entry, etag, read.Version.Next(), cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        // Some tables store the heartbeat apart from the entry.
        await table.UpdateIAmAliveAsync(entry, cancellationToken).ConfigureAwait(false);
        return true;
    }

    [LoggerMessage(1817, LogLevel.Warning, "Cannot check the membership table for entries from the future: {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);

    [LoggerMessage(
        1810, LogLevel.Warning,
        "The membership table has entries from the future, because a clock was set back or is wrong. So that this silo can join, it has "
        + "recorded {Silo} as {Status} with the current time")]
    private static partial void LogCorrected(ILogger logger, SiloAddress silo, SiloStatus status);
}
