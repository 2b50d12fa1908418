using Microsoft.Extensions.Logging;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Caching;

/// <summary>Carries out what <see cref="PermitTable"/> decides in the silo that owns a grain.</summary>
internal sealed partial class ReadPermits(
    LocalSilo silo, IRelayLinks links, IReadCodec codec, CacheScopeProbe probeScope, IdleTimeoutProbe probeIdleTimeout,
    GlobalGrainMetrics metrics, ILogger<ReadPermits> logger)
{
    private const int TouchesPerIdleTimeout = 10;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    private readonly Lock gate = new();
    private readonly PermitTable table = new();
    private readonly long beganAt = silo.Time.GetTimestamp();
    private volatile bool hasHadReaders;

    private TimeSpan Now => silo.Time.GetElapsedTime(beganAt);

    /// <summary>Delivers a read whose caller wants to cache the result, and adds a grant if it may.</summary>
    public async Task<Attempt> ServeAsync(Ownership ownership, RelayedCall call, Func<Task<Attempt>> deliver)
    {
        var scope = ScopeOf(ownership, call);
        if (scope == CacheScope.None || ownership is not { Reads: { } reads, Lease: { } lease }
            || TryList(ownership, reads, lease, call) is not { } listing)
        {
            return await deliver().ConfigureAwait(false);
        }

        var isShared = scope == CacheScope.AllCallers;
        if (isShared)
        {
            // The result's key omits the baggage, so the method must not see it.
            Array.ForEach(ReadCodec.BaggageKeys, static key => RequestContext.Remove(key));
        }

        var attempt = await deliver().ConfigureAwait(false);
        if (attempt.Response is not { Exception: null } response)
        {
            return attempt;
        }

        CacheGrant? grant;
        lock (gate)
        {
            // If the activation has ended, its successor may have answered.
            grant = ownership.IsValid ? PermitTable.GrantAfterRead(listing, reads, lease.TimeLeft, Now) : null;
        }

        if (grant is null)
        {
            return attempt;
        }

        var idleTimeout = probeIdleTimeout(ownership.Context);
        var touchPeriod = idleTimeout == Timeout.InfiniteTimeSpan ? TimeSpan.Zero : idleTimeout / TouchesPerIdleTimeout;
        return new(Response.FromResult(grant with { Result = codec.Write(response), IsShared = isShared, TouchPeriod = touchPeriod }));
    }

    /// <summary>Returns a response without a grant if the permit has ended.</summary>
    public async Task<Response> RenewAsync(string reader, long epoch)
    {
        if (epoch == Permit.Returned)
        {
            lock (gate)
            {
                table.TakeBack(reader, Now);
            }

            return Response.Completed;
        }

        if (FindReachable(reader) is null)
        {
            return Response.Completed;
        }

        Permit? permit;
        CacheGrant grant;
        Task earlierRevocations;
        lock (gate)
        {
            if (silo.Lease is not { } lease || (permit = table.Find(reader, lease.Record.Id, epoch)) is null)
            {
                return Response.Completed;
            }

            grant = PermitTable.Extend(permit, lease.TimeLeft, Now);
            earlierRevocations = Task.WhenAll(permit.OpenRevocations.Select(static one => one.Task));
        }

        await earlierRevocations.ConfigureAwait(false);
        lock (gate)
        {
            return permit.IsVoid ? Response.Completed : Response.FromResult(grant);
        }
    }

    /// <summary>Runs a call that may change the grain's memory, as soon as no reader can use a cached result.</summary>
    public async Task ChangeAsync(Ownership ownership, ActivationReads reads, Func<Task> invoke)
    {
        var revoked = BeginChange(ownership.Grain, reads, out var hasRevoked);
        try
        {
            await revoked;
            await invoke();
        }
        finally
        {
            lock (gate)
            {
                PermitTable.EndChange(reads, hasRevoked, Now);
            }
        }
    }

    /// <summary>A deactivation is a changing call that never ends. Completes when no reader can use a result of the grain.</summary>
    public Task EndReadsAsync(Ownership ownership) =>
        ownership.Reads is { } reads ? BeginChange(ownership.Grain, reads, out _) : Task.CompletedTask;

    /// <summary>
    /// Completes when no reader can use a result of the grain's ended activations, which takes two seconds at most. It must precede
    /// whatever lets another activation begin.
    /// </summary>
    public Task RevokeAsync(GrainId grain)
    {
        if (!hasHadReaders)
        {
            return Task.CompletedTask;
        }

        IReadOnlyList<Revocation> begun;
        Task revoked;
        lock (gate)
        {
            begun = table.Revoke(grain, Now);
            revoked = WaitForRevocationsOf(grain);
        }

        Send(begun);
        return revoked;
    }

    /// <inheritdoc cref="RevokeAsync"/>
    public Task RevokeAllAsync(Func<GrainId, bool> chosen)
    {
        GrainId[] grains;
        lock (gate)
        {
            grains = [.. table.Grains.Where(chosen)];
        }

        return Task.WhenAll(grains.Select(RevokeAsync));
    }

    private Task BeginChange(GrainId grain, ActivationReads reads, out bool hasRevoked)
    {
        IReadOnlyList<Revocation> begun;
        Task revoked;
        lock (gate)
        {
            begun = table.BeginChange(grain, reads, Now);
            revoked = WaitForRevocationsOf(grain);
        }

        Send(begun);
        hasRevoked = begun.Count > 0;
        return revoked;
    }

    // A reader that can call, but cannot be called, would delay the next write until its permit has expired.
    private SiloRecord? FindReachable(string? id)
    {
        var state = silo.State;
        if (id is null || !state.View.Silos.TryGetValue(id, out var reader))
        {
            return null;
        }

        var hasWay = links.Probe(reader) || Reachability.FindDetour(state, reader, silo.Random) is not null;
        return hasWay && !state.View.IsWithdrawn(reader) ? reader : null;
    }

    private CacheScope ScopeOf(Ownership ownership, RelayedCall call)
    {
        // During a deployment, only the caller's version of the method may have the attribute.
        if (ownership.Context.GrainInstance is not { } grain || GrainMethods.KindOf(call.Request) != MethodKind.CachedRead)
        {
            return CacheScope.None;
        }

        // A silo that does not name the caller would give the result to all of its callers.
        var scope = probeScope(grain.GetType(), call.Request.GetType());
        return scope == CacheScope.OneCaller && call.Caller is null ? CacheScope.None : scope;
    }

    private Listing? TryList(Ownership ownership, ActivationReads reads, SiloLease lease, RelayedCall call)
    {
        if (FindReachable(call.Sender) is not { } reader)
        {
            return null;
        }

        // Either an activation that ends now finds this listing, or the check below finds that it has ended.
        hasHadReaders = true;
        lock (gate)
        {
            var holdsClaim = ownership is { Revision: > 0, TakesCalls: true, IsValid: true };
            return holdsClaim ? table.TryList(ownership.Grain, reads, reader, lease.Record.Id, Now) : null;
        }
    }

    private Task WaitForRevocationsOf(GrainId grain) =>
        table.OpenRevocationsOf(grain) is { Count: > 0 } open ? Task.WhenAll(open.Select(static one => one.Task)) : Task.CompletedTask;

    private void Send(IReadOnlyList<Revocation> revocations)
    {
        foreach (var revocation in revocations)
        {
            SendAsync(revocation).Ignore();
        }
    }

    private async Task SendAsync(Revocation revocation)
    {
        while (!revocation.Task.IsCompleted && revocation.Deadline - Now is { Ticks: > 0 } left)
        {
            // Timers count whole milliseconds, and must not end before the deadline.
            var timeout = left + TimeSpan.FromMilliseconds(1);
            if (await TrySendAsync(revocation, timeout).ConfigureAwait(false))
            {
                metrics.AcknowledgedRevocation();
                lock (gate)
                {
                    table.End(revocation);
                }
            }
            else if (Now < revocation.Deadline)
            {
                await Task.Delay(RetryPause, silo.Time).ConfigureAwait(false);
            }
        }

        lock (gate)
        {
            if (revocation.Task.IsCompleted)
            {
                return;
            }

            table.Expire(revocation);
        }

        if (revocation.Deadline > revocation.BeganAt)
        {
            metrics.ExpiredRevocation();
            LogExpired(logger, revocation.Permit.Reader.Address, revocation.Permit.Reader.Cluster, revocation.Grain);
        }
    }

    // A closed connection is no acknowledgement, because the reader may still run.
    private async Task<bool> TrySendAsync(Revocation revocation, TimeSpan timeout)
    {
        var call = new RelayedCall { Target = revocation.Grain, Step = CacheStep.Revoke }.Begin(timeout, silo.Time, CancellationToken.None);
        try
        {
            var attempt = await links.SendAsync(revocation.Permit.Reader, FrameKind.CallByHint, call).ConfigureAwait(false);
            return attempt.Response is { Exception: null };
        }
        catch (Exception exception)
        {
            LogNotSent(logger, revocation.Permit.Reader.Address, exception.Message);
            return false;
        }
    }

    [LoggerMessage(6369, LogLevel.Information, "Silo {Silo} of cluster {Cluster} has not confirmed that it dropped its cached reads of "
        + "{Grain}, so the grain has waited until they expired")]
    private static partial void LogExpired(ILogger logger, string silo, string cluster, GrainId grain);

    [LoggerMessage(6370, LogLevel.Debug, "Could not revoke cached reads in silo {Silo}: {Reason}")]
    private static partial void LogNotSent(ILogger logger, string silo, string reason);
}
