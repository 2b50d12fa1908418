using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Registers;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>
/// Rebuilds keyspaces of registers, for an activation of the <see cref="RingGrain"/>. A rebuild outlasts the call that begins it, because a
/// call has only 30 s. Nobody goes on with one that has failed: the next one begins with fresh acceptors, see
/// <see cref="AcceptorHandover"/>.
/// </summary>
internal sealed partial class KeyspaceRebuilds(
    RingShard shard, SystemShards shards, AcceptorLinks acceptors, DroppedReplicaEndings endings, IDatacenterLinks links,
    ISiloTopology topology, TimeProvider time, ILogger<KeyspaceRebuilds> logger) : IDisposable
{
    private const int AttemptsOfSwitch = 5;

    private static readonly TimeSpan LongestPoll = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource ended = new();

    // The last one of each keyspace, by its name.
    private readonly Dictionary<string, Rebuild> rebuilds = [];

    private sealed class Rebuild(KeyspaceDescriptor keyspace, bool followsUnfinished)
    {
        /// <summary>The keyspace with the present acceptors, and the next ones of this rebuild.</summary>
        public KeyspaceDescriptor Keyspace => keyspace;

        public ulong Generation => keyspace.NextAcceptors!.Generation;

        public long? CopiedKeys { get; set; }

        /// <summary>True if this rebuild, or one that it has replaced, may have sealed an acceptor.</summary>
        public bool MayBePaused => followsUnfinished || CopiedKeys is not null;

        /// <summary>Null while it runs.</summary>
        public OperatorReply? Outcome { get; set; }

        public Task Running { get; set; } = Task.CompletedTask;
    }

    /// <inheritdoc cref="IRebuildGrain.BeginRebuildAsync"/>
    public async Task<RebuildReport> BeginAsync(string keyspace, ImmutableArray<DatacenterId> datacenters)
    {
        Rebuild? rebuild = null;
        Rejected? absence = null;
        var written = await ChangeAsync(ring =>
        {
            var after = ring.WithRebuildBegun(keyspace, datacenters);
            var begun = after.Keyspaces.First(one => one.Name == keyspace);
            RequireDatacenters(ring, begun.NextAcceptors!.Datacenters);
            absence = FindAbsence(begun with { Datacenters = begun.NextAcceptors.Datacenters });
            rebuild = new(begun, ring.Keyspaces.First(one => one.Name == keyspace).NextAcceptors is not null);
            return absence is null ? after : ring;
        });
        if (absence is not null || written is not Applied)
        {
            return new(absence ?? written);
        }

        LogBegun(logger, keyspace, rebuild!.Generation, string.Join(", ", rebuild.Keyspace.NextAcceptors!.Datacenters));
        if (!(rebuilds.GetValueOrDefault(keyspace)?.Generation > rebuild.Generation))
        {
            rebuilds[keyspace] = rebuild;
        }

        rebuild.Running = RunAsync(rebuild, ended.Token);
        return ReportOf(rebuild);
    }

    /// <inheritdoc cref="IRebuildGrain.GetRebuildAsync"/>
    public async Task<RebuildReport> GetAsync(string keyspace, ulong generation)
    {
        if (rebuilds.TryGetValue(keyspace, out var rebuild) && rebuild.Generation == generation)
        {
            await rebuild.Running.WaitAsync(LongestPoll, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return ReportOf(rebuild);
        }

        return Find(keyspace) is { HasRegisters: true } found && found.AcceptorGeneration == generation
            ? new(null) { Datacenter = links.Local, Generation = generation, Outcome = new(null, true) }
            : new(new Rejected(RejectionReason.Unavailable, "its silo has ended or does not answer, or another rebuild has replaced it"));
    }

    public void Dispose()
    {
        ended.Cancel();
        ended.Dispose();
    }

    private async Task RunAsync(Rebuild rebuild, CancellationToken cancellationToken)
    {
        var (name, handover) = (rebuild.Keyspace.Name, new AcceptorHandover(rebuild.Keyspace, acceptors, shards, time));
        WriteResult result;
        try
        {
            await handover.WaitForNextAsync(() => RequireNext(rebuild), cancellationToken);
            var sound = await handover.FindSoundAsync();
            RequireNext(rebuild);
            rebuild.CopiedKeys = 0;
            var majority = await handover.SealAsync(sound);
            await handover.CopyAsync(majority, keys => rebuild.CopiedKeys += keys, cancellationToken);
            result = await SwitchAsync(rebuild, cancellationToken);
        }
        catch (Exception exception)
        {
            result = new Rejected(RejectionReason.Unavailable, exception.Message);
        }

        try
        {
            rebuild.Outcome =
                result is Applied ? await FinishAsync(rebuild, handover, cancellationToken) : await GiveUpAsync(rebuild, result);
        }
        catch (Exception exception)
        {
            LogFailed(logger, name, exception.Message);
            rebuild.Outcome = new(new Unknown($"{exception.Message}. See 'multidc keyspace show {name}'"), false);
        }
    }

    private async Task<WriteResult> SwitchAsync(Rebuild rebuild, CancellationToken cancellationToken)
    {
        Unknown? unknown = null;
        for (var attempt = 1; ; attempt++)
        {
            var written = await ChangeAsync(ring => ring.WithRebuildFinished(rebuild.Keyspace.Name, rebuild.Generation));
            unknown ??= written as Unknown;
            if (written is Applied || attempt == AttemptsOfSwitch
                || written is Rejected { Reason: not (RejectionReason.Unavailable or RejectionReason.Overloaded) })
            {
                return written as Applied ?? unknown ?? written;
            }

            await Task.Delay(LongestPoll, time, cancellationToken);
        }
    }

    private async Task<OperatorReply> FinishAsync(Rebuild rebuild, AcceptorHandover handover, CancellationToken cancellationToken)
    {
        LogFinished(logger, rebuild.Keyspace.Name, rebuild.Generation, rebuild.CopiedKeys.GetValueOrDefault());

        // This also brings the ring to their datacenters, which shortens the pause. Those that do not answer end when they see it.
        await endings.EndEverywhereAsync(shard.Latest!, rebuild.Keyspace);
        try
        {
            await handover.WaitForAnswersAsync(cancellationToken);
            return new(null, true);
        }
        catch (AcceptorUnavailableException exception)
        {
            return new(null, true) { Warning = exception.Message };
        }
    }

    private async Task<OperatorReply> GiveUpAsync(Rebuild rebuild, WriteResult failure)
    {
        var name = rebuild.Keyspace.Name;
        var isUndone = !rebuild.MayBePaused && IsNext(rebuild)
            && await ChangeAsync(ring => ring.WithRebuildCancelled(name, rebuild.Generation)) is Applied;
        var state = isUndone ? $"Keyspace '{name}' is as before"
            : $"Keyspace '{name}' may be paused until a rebuild finishes. Unless another one runs, rerun 'multidc keyspace rebuild'. If a "
                + "datacenter is down, name the others with --datacenters";
        var detail = $"{(failure as Rejected)?.Detail ?? ((Unknown)failure).Detail}. {state}";
        LogFailed(logger, name, detail);
        return new(failure is Rejected rejected ? new Rejected(rejected.Reason, detail) : new Unknown(detail), false);
    }

    private async Task<WriteResult> ChangeAsync(Func<RingSnapshot, RingSnapshot> change)
    {
        try
        {
            return await shard.ChangeAsync(change);
        }
        catch (KeyNotFoundException exception)
        {
            return new Rejected(RejectionReason.UnknownKeyspace, exception.Message);
        }
        catch (ArgumentException exception)
        {
            return new Rejected(RejectionReason.InvalidArgument, exception.Message);
        }
    }

    // The purpose of a rebuild is to restore redundancy, so a majority is not enough.
    private Rejected? FindAbsence(KeyspaceDescriptor rebuilt)
    {
        var absent = Attendance.FindAbsent(rebuilt, Attendance.Of(links, topology));
        return absent is null ? null : new(
            RejectionReason.Unavailable,
            $"keyspace '{rebuilt.Name}' is not rebuilt, because {absent}: a rebuild needs all its new acceptors. "
            + "Wait, or name other datacenters with --datacenters");
    }

    private void RequireDatacenters(RingSnapshot ring, ImmutableArray<DatacenterId> datacenters)
    {
        if (ring.FindReplaced(datacenters) is { } replaced)
        {
            throw new ArgumentException(
                $"datacenter {replaced.Name} was replaced by {replaced.Successor}. Name the datacenters of the new acceptors with "
                + "--datacenters");
        }

        foreach (var datacenter in datacenters)
        {
            var problem = !new SystemDatacenters(links).Has(ring, datacenter) ? $"there is no datacenter '{datacenter}'"
                : links.Witnesses.Contains(datacenter) ? $"'{datacenter}' is a witness, and an acceptor keeps data"
                : null;
            if (problem is not null)
            {
                throw new ArgumentException($"{problem}. Name the datacenters of the new acceptors with --datacenters");
            }
        }
    }

    // This only saves time. The switch of the ring is what decides.
    private void RequireNext(Rebuild rebuild)
    {
        if (!IsNext(rebuild))
        {
            throw new AcceptorUnavailableException("another rebuild has begun meanwhile, or the keyspace was dropped");
        }
    }

    private bool IsNext(Rebuild rebuild) => Find(rebuild.Keyspace.Name)?.NextAcceptors?.Generation == rebuild.Generation;

    private KeyspaceDescriptor? Find(string name) => shard.Latest?.TryGetKeyspace(name, out var found) == true ? found : null;

    private RebuildReport ReportOf(Rebuild rebuild) => new(null)
    {
        Datacenter = links.Local,
        Generation = rebuild.Generation,
        CopiedKeys = rebuild.CopiedKeys,
        Outcome = rebuild.Outcome,
    };

    [LoggerMessage(7240, LogLevel.Information, "Keyspace {Keyspace} gets acceptors of generation {Generation} in {Datacenters}")]
    private static partial void LogBegun(ILogger logger, string keyspace, ulong generation, string datacenters);

    [LoggerMessage(7241, LogLevel.Information, "Keyspace {Keyspace} is rebuilt: the acceptors of generation {Generation} have {Keys} keys")]
    private static partial void LogFinished(ILogger logger, string keyspace, ulong generation, long keys);

    [LoggerMessage(7242, LogLevel.Error, "The rebuild of keyspace {Keyspace} has failed: {Reason}")]
    private static partial void LogFailed(ILogger logger, string keyspace, string reason);
}
