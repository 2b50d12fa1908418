using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>Answers cached reads in the calling silo from a <see cref="ResultTable"/>, fills that table, and renews its permits.</summary>
internal sealed partial class ReadCache(
    LocalSilo silo, IRelayLinks links, IReadCodec codec, IOptions<MultiDcGlobalGrainOptions> options, GlobalGrainMetrics metrics,
    ILogger<ReadCache> logger)
{
    private static readonly TimeSpan ShortestRenewalPause = TimeSpan.FromMilliseconds(50);

    // An owner that does not answer in time must not delay the stop of this silo.
    private static readonly TimeSpan ReturnTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock gate = new();
    private readonly ResultTable table = new(options.Value.CachedReadBytes);
    private readonly long beganAt = silo.WaryTime.GetTimestamp();
    private long reportedBytes;
    private volatile bool hasAsked;
    private volatile bool isClosed;

    private TimeSpan Now => silo.WaryTime.GetElapsedTime(beganAt);

    /// <summary>Null if the call is not a cached read.</summary>
    public byte[]? KeyOf(RelayedCall call) =>
        options.Value.CachedReadBytes > 0 && GrainMethods.KindOf(call.Request) == MethodKind.CachedRead ? codec.KeyOf(call) : null;

    /// <summary>Null on a miss.</summary>
    /// <param name="call">The call.</param>
    /// <param name="key">The key of a result that all callers share.</param>
    /// <param name="callOwner">Makes the call without the cache, to check a hit or to keep the grain active.</param>
    public Task<Response>? TryAnswer(RelayedCall call, byte[] key, Func<RelayedCall, Task<Response>> callOwner)
    {
        var result = FindUsable(call.Target, key);
        if (result is null && table.Contains(call.Target))
        {
            key = codec.KeyOfCaller(call);
            result = FindUsable(call.Target, key);
        }

        if (result is not { } hit)
        {
            return null;
        }

        call.Cancellation.ThrowIfCancellationRequested();
        metrics.CacheHit();
        if (options.Value.CheckCachedReads)
        {
            return CheckAsync(call, key, hit.Bytes, callOwner);
        }

        if (hit.Grain.TryBeginTouch(Now))
        {
            TouchAsync(call, callOwner).Ignore();
        }

        return Task.FromResult(codec.Read(hit.Bytes));
    }

    /// <summary>Sends a miss to the owner, and keeps the result if the owner allows it.</summary>
    public async Task<Attempt> ReadAsync(SiloRecord owner, FrameKind kind, RelayedCall call, byte[] key)
    {
        var askedAt = Now;
        CachedGrain cached;
        lock (gate)
        {
            cached = table.BeginRead(call.Target);
            hasAsked = true;
        }

        try
        {
            call.Step = isClosed ? CacheStep.None : CacheStep.Read;
            var attempt = await links.SendAsync(owner, kind, call).ConfigureAwait(false);
            if (attempt.Response is not null)
            {
                metrics.CacheMiss();
            }

            if (attempt.Response is not { Exception: null, Result: CacheGrant { Result: { } result } grant })
            {
                return attempt;
            }

            Store(cached, owner, grant, askedAt, grant.IsShared ? key : codec.KeyOfCaller(call), result);
            return new(codec.Read(result));
        }
        finally
        {
            call.Step = CacheStep.None;
            lock (gate)
            {
                table.EndRead(cached);
            }
        }
    }

    public void Revoke(GrainId grain)
    {
        lock (gate)
        {
            table.Revoke(grain);
            ReportSize();
        }
    }

    /// <summary>Ends all hits for good, and tells the owners. Otherwise their writes would wait for a silo that has stopped.</summary>
    public Task CloseAsync()
    {
        lock (gate)
        {
            isClosed = true;
        }

        return hasAsked && silo.Lease is { Record: var self }
            ? Task.WhenAll(Reachability.FindWitnesses(silo.View, self).Select(owner => ReturnPermitAsync(owner, self)))
            : Task.CompletedTask;
    }

    // The clock is read last, because the process may pause at any moment before.
    private CachedResult? FindUsable(GrainId grain, byte[] key)
    {
        if (isClosed || table.Find(grain, key) is not { } found)
        {
            return null;
        }

        var state = silo.State;
        var isOn = state.Self is not null && !state.View.Settings.IsOff(grain.Type) && !state.View.Settings.IsSwitching(grain.Type);
        return isOn && found.Permit.IsValidAt(Now) ? found : null;
    }

    private async Task<Response> CheckAsync(RelayedCall call, byte[] key, byte[] result, Func<RelayedCall, Task<Response>> callOwner)
    {
        var response = await callOwner(call).ConfigureAwait(false);

        // If the result is still usable, no changing call has begun meanwhile. Both sides are compared after the same serialization.
        if (response.Exception is null && FindUsable(call.Target, key)?.Bytes == result
            && !codec.Write(response).AsSpan().SequenceEqual(codec.Write(codec.Read(result))))
        {
            throw new InvalidOperationException(
                $"The [CachedRead] method {call.Request.GetInterfaceName()}.{call.Request.GetMethodName()} of {call.Target} has returned "
                + "a different result, although no call has changed the grain. Its result must not depend on the time, static fields or "
                + "external data, and neither [ReadOnly] methods nor background tasks may change the grain.");
        }

        return response;
    }

    // Orleans would otherwise collect a busy grain as idle, with its memory and its timers.
    private async Task TouchAsync(RelayedCall call, Func<RelayedCall, Task<Response>> callOwner)
    {
        try
        {
            await callOwner(call).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            LogNotTouched(logger, call.Target, exception.Message);
        }
    }

    private async Task ReturnPermitAsync(SiloRecord owner, SiloRecord self)
    {
        var call = new RelayedCall { Step = CacheStep.Renew, Sender = self.Id, Epoch = Permit.Returned };
        try
        {
            call.Begin(ReturnTimeout, silo.Time, CancellationToken.None);
            await links.SendAsync(owner, FrameKind.CallByHint, call).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            LogNotReturned(logger, owner.Address, exception.Message);
        }
    }

    private void Store(CachedGrain cached, SiloRecord owner, CacheGrant grant, TimeSpan askedAt, byte[] key, byte[] result)
    {
        HeldPermit permit;
        bool isNew;
        lock (gate)
        {
            permit = table.Hold(owner, grant.Epoch, out isNew);
            permit.Extend(askedAt, grant.Duration);
            cached.NoteTouch(askedAt, grant.TouchPeriod);
            if (!table.Store(cached, permit, key, result, Now))
            {
                metrics.CacheOverflows.Add(1);
            }

            ReportSize();
        }

        if (isNew)
        {
            // The loop must keep neither the caller's context nor its trace.
            using var detached = ExecutionContext.SuppressFlow();
            Task.Run(() => KeepAsync(permit)).Ignore();
        }
    }

    private async Task KeepAsync(HeldPermit permit)
    {
        do
        {
            var pause = permit.Duration / 4;
            await Task.Delay(pause > ShortestRenewalPause ? pause : ShortestRenewalPause, silo.Time).ConfigureAwait(false);
            lock (gate)
            {
                var isRetired = table.TryRetire(permit, Now);
                ReportSize();
                if (isRetired)
                {
                    return;
                }
            }
        }
        while (await RenewAsync(permit).ConfigureAwait(false));

        lock (gate)
        {
            table.Drop(permit);
            ReportSize();
        }
    }

    // False if the permit has ended.
    private async Task<bool> RenewAsync(HeldPermit permit)
    {
        var askedAt = Now;
        var call = new RelayedCall { Step = CacheStep.Renew, Sender = silo.Lease?.Record.Id, Epoch = permit.Epoch };
        try
        {
            call.Begin(PermitTable.LongestPermit, silo.Time, CancellationToken.None);
            if ((await links.SendAsync(permit.Owner, FrameKind.CallByHint, call).ConfigureAwait(false)).Response is { } response)
            {
                if (response is not { Exception: null, Result: CacheGrant grant })
                {
                    return false;
                }

                lock (gate)
                {
                    permit.Extend(askedAt, grant.Duration);
                }

                return true;
            }
        }
        catch (Exception exception)
        {
            LogNotRenewed(logger, permit.Owner.Address, exception.Message);
        }

        return permit.IsValidAt(Now);
    }

    private void ReportSize()
    {
        metrics.CachedBytes.Add(table.Bytes - reportedBytes);
        reportedBytes = table.Bytes;
    }

    [LoggerMessage(6371, LogLevel.Debug, "Could not renew the permit for cached reads of silo {Silo}: {Reason}")]
    private static partial void LogNotRenewed(ILogger logger, string silo, string reason);

    [LoggerMessage(6387, LogLevel.Debug, "Could not return the permit for cached reads to silo {Silo}: {Reason}")]
    private static partial void LogNotReturned(ILogger logger, string silo, string reason);

    [LoggerMessage(6388, LogLevel.Debug, "Could not repeat a cached read to keep {Grain} active: {Reason}")]
    private static partial void LogNotTouched(ILogger logger, GrainId grain, string reason);
}
