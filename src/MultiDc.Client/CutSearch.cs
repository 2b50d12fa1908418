using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Limits a <see cref="CutSearch"/> in one keyspace to the keys of a snapshot.</summary>
/// <param name="Prefix">Only changes and intents under this prefix count.</param>
/// <param name="Shards">The shards to ask, by number. The cut has revision zero for all others.</param>
/// <param name="MayPause">True if the search may pause the writes of these shards.</param>
internal sealed record CutScope(ReadOnlyMemory<byte> Prefix, IReadOnlyList<int> Shards, bool MayPause);

/// <summary>Looks at the shards of some keyspaces until it has an exact <see cref="Cut"/>. It pauses writes only if it must.</summary>
internal sealed class CutSearch(
    IReadOnlyList<KeyspaceDescriptor> keyspaces, CutSearch.Ask ask, TimeProvider time, Func<double> jitter, CutScope? scope = null)
{
    public const int RoundsWithoutPause = 5;

    // A search that may not pause repeats its rounds this often, with growing delays, so that a short burst of writes does not fail it.
    public const int SeriesWithoutPause = 5;

    // A pause is in vain if a leader changes, or still rests from the pause of another backup.
    public const int MostPauses = 5;

    // A pause ends early if a leader reports that it does not take part. That costs little, and is common beside other searches.
    public const int MostShortPauses = 25;

    // Open transactions must finish within a pause, and two rounds must follow. Far apart, that takes longer than a usual pause.
    private const int RoundsOfPause = 8;

    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(40);

    private readonly (KeyspaceDescriptor Keyspace, int Number)[] shards =
    [
        .. keyspaces.SelectMany(keyspace =>
            (scope?.Shards ?? Enumerable.Range(0, keyspace.ShardCount)).Select(number => (keyspace, number))),
    ];

    /// <summary>Sends a step to the leader of a shard.</summary>
    public delegate Task<ScanReply> Ask(
        KeyspaceDescriptor keyspace, int number, ScanRequest step, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Returns a cut, or why there is none. The timeout applies to each request. A search with a scope also starts no pause that it would
    /// have to wait for beyond the timeout.
    /// </summary>
    public Task<KeyspaceCut> RunAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        scope is { MayPause: false } ? RunWithoutPauseAsync(timeout, cancellationToken) : RunWithPausesAsync(timeout, cancellationToken);

    private async Task<KeyspaceCut> RunWithoutPauseAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var backoff = new Backoff(FirstDelay, Cut.MaxPause);
        for (var series = 1; ; series++)
        {
            if ((await LookRepeatedlyAsync(timeout, cancellationToken).ConfigureAwait(false)).Result is { } result)
            {
                return result;
            }

            if (series == SeriesWithoutPause)
            {
                return KeyspaceCut.Refused(
                    RejectionReason.Overloaded,
                    "keys keep changing, so a snapshot of one instant must pause the keyspace's writes for a moment. Allow that with "
                        + $"{nameof(SnapshotOptions)}.{nameof(SnapshotOptions.MayPauseWrites)} or --may-pause-writes. To load the keys and "
                        + $"watch them without a pause, set {nameof(SnapshotOptions.RequireOneInstant)} to false, or use 'multidc scan "
                        + "--for-watch'");
            }

            await Task.Delay(backoff.Next(), time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<KeyspaceCut> RunWithPausesAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var deadline = new Deadline(time, timeout);
        var assumedRest = new Deadline(time, TimeSpan.Zero);
        var pauses = 0;
        var shortPauses = 0;
        while (true)
        {
            // These rounds also find all leaders, so that no shard is paused while another one cannot answer.
            var (result, looks, length) = await LookRepeatedlyAsync(timeout, cancellationToken).ConfigureAwait(false);
            if (result is not null)
            {
                return result;
            }

            if (pauses == MostPauses || shortPauses == MostShortPauses)
            {
                return GiveUp(looks, pauses + shortPauses);
            }

            var rest = looks.Max(look => look.RestsFor is { } reported ? WithMargin(reported) : assumedRest.Remaining);
            if (scope is not null && rest > deadline.Remaining)
            {
                return KeyspaceCut.Refused(
                    RejectionReason.Overloaded,
                    $"keys keep changing, and after a recent write pause the leaders allow the next one only in {rest.TotalSeconds:0.0##} "
                        + "s. Try again later, or raise the timeout");
            }

            if (rest > TimeSpan.Zero)
            {
                await Task.Delay(rest, time, cancellationToken).ConfigureAwait(false);
                (var cut, looks) = await LookAgainAsync(looks, CutStep.Look, timeout, cancellationToken).ConfigureAwait(false);
                if ((cut ?? FindRefusal(looks)) is { } afterRest)
                {
                    return afterRest;
                }
            }

            var pause = new Deadline(time, length);
            if (await LookInPauseAsync(pause, length > Cut.MaxPause, cancellationToken).ConfigureAwait(false) is { } found)
            {
                return found;
            }

            // For silos that do not report their rest. The random part keeps two backups from ending each other's pauses again.
            var lasted = length - pause.Remaining;
            assumedRest = new(time, lasted * (Cut.RestsOfPause + jitter()));
            if (lasted < Cut.MaxPause / 2)
            {
                shortPauses++;
            }
            else
            {
                pauses++;
            }
        }
    }

    // The leader's clock may run more slowly than ours, and timers drop fractions of a millisecond.
    private static TimeSpan WithMargin(TimeSpan rest) => rest > TimeSpan.Zero ? (rest * 1.05) + TimeSpan.FromMilliseconds(1) : rest;

    private async Task<Series> LookRepeatedlyAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        ScanReply[]? looks = null;
        var length = Cut.MaxProlongedPause;
        for (var round = 1; ; round++)
        {
            var begunAt = time.GetTimestamp();
            (var cut, looks) = await LookAgainAsync(looks, CutStep.Look, timeout, cancellationToken).ConfigureAwait(false);
            length = new(Math.Clamp(RoundsOfPause * time.GetElapsedTime(begunAt).Ticks, Cut.MaxPause.Ticks, length.Ticks));
            var result = cut ?? FindRefusal(looks);
            if (result is not null || round == RoundsWithoutPause)
            {
                return new(result, looks, length);
            }
        }
    }

    // Null if another pause may do better.
    private async Task<KeyspaceCut?> LookInPauseAsync(Deadline pause, bool prolongs, CancellationToken cancellationToken)
    {
        ScanReply[]? paused = null;
        try
        {
            var looks = paused = await AskAllAsync(CutStep.Pause, null, pause.Remaining, cancellationToken).ConfigureAwait(false);
            var denied = Array.FindIndex(paused, IsDenied);

            // Nobody may be writing the keyspaces that the caller may not pause. A few rounds show that.
            var rounds = denied < 0 ? int.MaxValue : paused.All(IsDenied) ? 0 : 2 * RoundsWithoutPause;
            while (rounds-- > 0 && pause.Remaining is { Ticks: > 0 } left
                && looks.All(static look => look.Rejection is null || IsDenied(look)))
            {
                var step = prolongs && denied < 0 ? CutStep.Prolong : CutStep.Look;
                (var cut, looks) = await LookAgainAsync(looks, step, left, cancellationToken).ConfigureAwait(false);
                if (cut is not null)
                {
                    return cut;
                }

                // The other shards would be paused in vain.
                if (denied < 0 && Array.Exists(looks, static look => look is { RestsFor: not null, IsPaused: false }))
                {
                    break;
                }
            }

            return denied < 0 ? null : KeyspaceCut.Refused(
                RejectionReason.AccessDenied,
                "keys keep changing, so a consistent snapshot must pause writes for a moment. That needs the 'write' permission on all of "
                    + $"keyspace '{shards[denied].Keyspace.Name}'. Try again when there are no writes, or grant it: "
                    + $"multidc access grant USER write {shards[denied].Keyspace.Name}");
        }
        finally
        {
            // Also after a cancellation. The replies do not matter, because a pause ends by itself.
            await Task.WhenAll(shards.Where((_, at) => paused is null || !IsDenied(paused[at]))
                .Select(shard => ask(shard.Keyspace, shard.Number, RequestOf(CutStep.Resume), Cut.MaxPause, CancellationToken.None)))
                .ConfigureAwait(false);
        }
    }

    private static bool IsDenied(ScanReply reply) => reply.Rejection is { Reason: RejectionReason.AccessDenied };

    private async Task<(KeyspaceCut? Cut, ScanReply[] Looks)> LookAgainAsync(
        ScanReply[]? earlier, CutStep step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var between = time.GetUtcNow();
        var looks = await AskAllAsync(step, earlier, timeout, cancellationToken).ConfigureAwait(false);

        // A backup needs two rounds even of one shard, because it records the time between them.
        if (scope is not null && looks is [var only] && Cut.IsExact(only))
        {
            return (new(TokensOf(looks), between), looks);
        }

        if (earlier is null || !Cut.IsExact(earlier, looks))
        {
            return (null, looks);
        }

        var lastChanges = TokensOf(Array.ConvertAll(looks, static look => look with { Revision = look.UnchangedSince!.Value }));
        return (new(TokensOf(earlier), between) { LastChanges = lastChanges }, looks);
    }

    private Task<ScanReply[]> AskAllAsync(CutStep step, ScanReply[]? earlier, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.WhenAll(shards.Select((shard, at) =>
            ask(shard.Keyspace, shard.Number, RequestOf(step, earlier?[at]), timeout, cancellationToken)));

    private ScanRequest RequestOf(CutStep step, ScanReply? earlier = null) => new(scope?.Prefix ?? default, null, 1, default)
    {
        Cut = step,
        LookedAt = earlier is { Rejection: null } ? earlier.Revision : null,
    };

    private WatchToken[] TokensOf(ScanReply[] looks)
    {
        var revisions = new Dictionary<ShardId, Revision>();
        for (var at = 0; at < looks.Length; at++)
        {
            revisions[ShardAt(at)] = looks[at].Revision;
        }

        return
        [
            .. keyspaces.Select(keyspace => WatchToken.OfAllShards(
                keyspace.Group,
                Enumerable.Range(0, keyspace.ShardCount).Select(number => revisions.GetValueOrDefault(keyspace.ShardAt(number))))),
        ];
    }

    private KeyspaceCut? FindRefusal(ScanReply[] looks) =>
        Array.FindIndex(looks, static look => look.Rejection is not null) is var at and >= 0
            ? KeyspaceCut.Refused(looks[at].Rejection!.Reason, $"shard {ShardAt(at)}: {looks[at].Rejection!.Detail}")
            : null;

    private KeyspaceCut GiveUp(ScanReply[] looks, int pauses) => KeyspaceCut.Refused(
        RejectionReason.Unavailable,
        $"{pauses} write pauses did not produce a consistent snapshot: "
            + (Array.FindIndex(looks, static look => look.UnchangedSince is null) is var at and >= 0
                ? $"shard {ShardAt(at)} has unfinished transactions" : "keys have changed in each")
            + ". 'multidc status' shows whether all shards have steady leaders. Let only one backup run at a time, near the leaders");

    private ShardId ShardAt(int at) => shards[at].Keyspace.ShardAt(shards[at].Number);

    /// <summary>The outcome of several rounds without a pause.</summary>
    /// <param name="Result">The cut or a refusal. Null if keys have kept changing.</param>
    /// <param name="Looks">The last round.</param>
    /// <param name="PauseLength">How long a pause may have to last, judging by the quickest round.</param>
    private sealed record Series(KeyspaceCut? Result, ScanReply[] Looks, TimeSpan PauseLength);
}
