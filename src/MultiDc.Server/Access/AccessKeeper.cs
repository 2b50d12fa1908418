using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Server.Hosting;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Access;

/// <summary>
/// Knows the rights of all users. They are one record in the ring's shard, so a majority keeps them. Every silo reads it again and again,
/// and remembers the last one, also in its store. So the rights hold while the ring's shard cannot be reached.
/// </summary>
internal sealed partial class AccessKeeper(
    IOptions<MultiDcOptions> options, SystemShards shards, StoredAccess stored, TimeProvider time, ILogger<AccessKeeper> logger)
    : BackgroundService, IHostedLifecycleService
{
    /// <summary>The key of the record in the ring's shard.</summary>
    internal static readonly byte[] Key = "access"u8.ToArray();

    private const int MaxChangeAttempts = 16;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // A change must reach all silos within three seconds.
    private static readonly TimeSpan LongestPeriod = TimeSpan.FromSeconds(1);

    private readonly AccessOptions settings = options.Value.Access;
    private readonly TimeSpan period = options.Value.RingRefreshPeriod < LongestPeriod ? options.Value.RingRefreshPeriod : LongestPeriod;
    private readonly Lock learning = new();
    private volatile AccessPolicy policy = new(options.Value.Access.Administrators, AccessRecord.Empty);
    private volatile bool isReady;
    private string? trouble;

    /// <summary>Whether this silo checks rights.</summary>
    public AccessMode Mode => settings.Mode;

    /// <summary>The users who may do everything.</summary>
    public IEnumerable<string> Administrators => settings.Administrators;

    /// <summary>What the users may do, as far as the silo knows.</summary>
    public AccessPolicy Policy => policy;

    /// <summary>
    /// False until the silo has read the record, or has tried to and goes by its last copy. That one may have what was revoked while the
    /// silo did not run. So until then, the silo serves only administrators.
    /// </summary>
    public bool IsReady => isReady;

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        if (Mode == AccessMode.Off)
        {
            return;
        }

        try
        {
            if (await stored.GetAsync().AsTask().WaitAsync(Patience, time, cancellationToken) is { } last)
            {
                Learn(last);
            }
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            // A store on a server may be away. The ring's shard has the record too.
            Report(exception.Message);
        }
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Reads the record from the ring's shard, changes it and writes it back.</summary>
    /// <param name="change">Returns the same record if there is nothing to change.</param>
    /// <returns>Applied if the record is as wanted now, and whether it was changed.</returns>
    public async Task<(WriteResult Outcome, bool HasChanged)> ChangeAsync(Func<AccessRecord, AccessRecord> change)
    {
        for (var attempt = 0; attempt < MaxChangeAttempts; attempt++)
        {
            var read = await shards.Router.ReadAsync(ShardId.Ring, shards.RingPlaces, Key, Patience);
            if (read is not ReadServed { Entry: var entry })
            {
                return (new Rejected(RejectionReason.Unavailable, ((ReadRejected)read).Detail), false);
            }

            AccessRecord before;
            try
            {
                before = entry is null ? AccessRecord.Empty : AccessRecordJson.Deserialize(entry.Value.Span);
            }
            catch (FormatException exception)
            {
                if (policy.Record.Version == 0 || AccessRecordJson.IsOfLaterFormat(entry!.Value.Span))
                {
                    return (new Rejected(RejectionReason.Unavailable, exception.Message), false);
                }

                // All silos go by the last good record. The next change repairs the stored one.
                before = policy.Record;
            }

            var after = change(before);
            if (after.Version == before.Version)
            {
                Learn(before);
                return (new Applied(entry?.ModifyRevision ?? default), false);
            }

            // The stored record may be an old one that was restored. Silos use only a newer one than they know.
            after = after with { Version = Math.Max(after.Version, policy.Record.Version + 1) };
            var text = AccessRecordJson.Serialize(after);
            if (after.Roles.Length > AccessRecord.MaxRoles || text.Length > KeyLimits.MaxValueBytes)
            {
                var full = $"there is room for {AccessRecord.MaxRoles} roles, or {KeyLimits.MaxValueBytes} bytes of them. "
                    + "Use prefixes, or one user for several programs";
                return (new Rejected(RejectionReason.LimitReached, full), false);
            }

            var write = new CompareAndSetOperation(Key, entry?.Value, text);
            var written = await shards.Router.WriteAsync(ShardId.Ring, shards.RingPlaces, write, Patience);
            if (written is not Rejected { Reason: RejectionReason.PreconditionFailed })
            {
                if (written is Applied)
                {
                    Learn(after);
                }

                return (written, written is Applied);
            }
        }

        var busy = $"the rights were changed by others {MaxChangeAttempts} times in a row. Try again";
        return (new Rejected(RejectionReason.Overloaded, busy), false);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (Mode == AccessMode.Off)
        {
            return;
        }

        using var timer = new PeriodicTimer(period, time);
        do
        {
            try
            {
                var read = await shards.Router.ReadAsync(ShardId.Ring, shards.RingPlaces, Key, Patience, stoppingToken);
                if (read is not ReadServed { Entry: var entry })
                {
                    isReady |= policy.Record.Version > 0;
                    Report("the ring's shard does not answer");
                    continue;
                }

                var record = entry is null ? AccessRecord.Empty : AccessRecordJson.Deserialize(entry.Value.Span);
                Learn(record);
                isReady = true;
                trouble = null;
                await stored.KeepAsync(record).AsTask().WaitAsync(Patience, time, stoppingToken);
            }
            catch (Exception exception) when (!stoppingToken.IsCancellationRequested)
            {
                isReady |= policy.Record.Version > 0;
                Report(exception.Message);
            }
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    // Two readings may end in the opposite order.
    private void Learn(AccessRecord record)
    {
        lock (learning)
        {
            if (record.Version > policy.Record.Version)
            {
                policy = new(settings.Administrators, record);
            }
        }
    }

    // Log it once, not at every reading.
    private void Report(string reason)
    {
        if (trouble != reason)
        {
            trouble = reason;
            LogNotRead(logger, reason, policy.Record.Version);
        }
    }

    [LoggerMessage(
        1240, LogLevel.Warning,
        "Cannot read or save the rights of users: {Reason}. The silo goes by those that it knows, version {Version}")]
    private static partial void LogNotRead(ILogger logger, string reason, ulong version);
}
