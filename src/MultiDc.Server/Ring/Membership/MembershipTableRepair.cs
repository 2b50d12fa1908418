using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Server.Basics;
using Orleans.Configuration;

namespace MultiDc.Server.Ring.Membership;

/// <summary>
/// Regularly checks whether the membership table of the Orleans cluster has lost entries, and writes them again. Otherwise a Redis that has
/// come back empty would stop this silo as soon as another one starts, perhaps weeks later.
/// </summary>
internal sealed partial class MembershipTableRepair(
    IServiceProvider services, IClusterMembershipService membership, ILocalSiloDetails silo, IOptions<DevelopmentClusterMembershipOptions> development,
    ReplicaMetrics metrics, TimeProvider time, ILogger<MembershipTableRepair> logger)
    : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);
    private readonly MembershipMemory memory = new(silo.SiloAddress);
    private volatile string? problem;
    private bool isFailureTold;

    /// <summary>The problem of the table, for an operator. Null if there is none.</summary>
    public string? Problem => problem;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A development cluster has its table in its first silo's memory, and ends with it.
        if (development.Value.PrimarySiloEndpoint is not null || services.GetService<IMembershipTable>() is not { } table)
        {
            return;
        }

        using var timer = new PeriodicTimer(Period, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            try
            {
                await LookAsync(table, stoppingToken);
                isFailureTold = false;
            }
            catch (Exception exception)
            {
                stoppingToken.ThrowIfCancellationRequested();
                if (problem is not null && !isFailureTold)
                {
                    isFailureTold = true;
                    LogNotRepaired(logger, exception.Message);
                }
                else
                {
                    // Silos continue without the table, and Orleans logs that it cannot be read.
                    LogNotRead(logger, exception.Message);
                }
            }
        }
    }

    private async Task LookAsync(IMembershipTable table, CancellationToken stoppingToken)
    {
        // Take the snapshot before the table is read. The table is then at least as new, unless it has lost something.
        var seen = membership.CurrentSnapshot;
        if (seen.GetSiloStatus(silo.SiloAddress) != SiloStatus.Active)
        {
            return;
        }

        var read = await ReadAsync(table, stoppingToken);
        if (memory.TryRemember(read, seen.Version.Value))
        {
            problem = null;
            return;
        }

        if (problem is null)
        {
            problem = "the membership table of its Orleans cluster has lost its entries. "
                + "Do not restart silos of this datacenter until it is repaired";
            metrics.MembershipLosses.Add(1);
            LogLost(logger, read.Version.Version, memory.Version);
        }

        await table.InitializeMembershipTableAsync(true, stoppingToken);
        for (read = await table.ReadAllAsync(stoppingToken); memory.Next(read, IsDead) is { } write; read = await table.ReadAllAsync(stoppingToken))
        {
            if (!await WriteAsync(table, write, read.Version.Next(), stoppingToken))
            {
                // Another silo was faster, and may write the same.
                await Task.Delay(Pause * Random.Shared.NextDouble(), time, stoppingToken);
            }
        }

        if (memory.TryRemember(read, read.Version.Version))
        {
            problem = null;
            LogRepaired(logger, memory.Silos);
        }

        bool IsDead(SiloAddress other) => seen.GetSiloStatus(other) == SiloStatus.Dead;
    }

    // A deleted table cannot be read, because it has no version. Initializing it does nothing if it exists, and fails if its storage is
    // down.
    private async Task<MembershipTableData> ReadAsync(IMembershipTable table, CancellationToken stoppingToken)
    {
        try
        {
            return await table.ReadAllAsync(stoppingToken);
        }
        catch (Exception) when (memory.Silos > 0 && !stoppingToken.IsCancellationRequested)
        {
            await table.InitializeMembershipTableAsync(true, stoppingToken);
            return await table.ReadAllAsync(stoppingToken);
        }
    }

    private Task<bool> WriteAsync(IMembershipTable table, MembershipWrite write, TableVersion version, CancellationToken stoppingToken)
    {
        if (write.Entry.SiloAddress.Equals(silo.SiloAddress))
        {
            write.Entry.IAmAliveTime = time.GetUtcNow().UtcDateTime;
        }

        return write.Etag is { } etag
            ? table.UpdateRowAsync(write.Entry, etag, version, stoppingToken)
            : table.InsertRowAsync(write.Entry, version, stoppingToken);
    }

    [LoggerMessage(
        1190, LogLevel.Error,
        "The membership table of this Orleans cluster has lost its entries (it is at version {Now}, and was at {Before}). "
        + "This silo writes them again. Otherwise silos would stop when another one starts. "
        + "Configure Redis with persistence and without eviction")]
    private static partial void LogLost(ILogger logger, int now, long before);

    [LoggerMessage(1191, LogLevel.Information, "The membership table is repaired: it has {Count} active silos")]
    private static partial void LogRepaired(ILogger logger, int count);

    [LoggerMessage(
        1192, LogLevel.Error,
        "Cannot repair the membership table: {Reason}. Make it writable. Until then, do not restart silos of this datacenter")]
    private static partial void LogNotRepaired(ILogger logger, string reason);

    [LoggerMessage(1193, LogLevel.Debug, "Cannot read the membership table: {Reason}")]
    private static partial void LogNotRead(ILogger logger, string reason);
}
