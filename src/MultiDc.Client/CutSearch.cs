using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Looks at all shards of some keyspaces until <see cref="Cut.IsExact"/> holds. It pauses their writes only if it must.</summary>
internal sealed class CutSearch(IReadOnlyList<KeyspaceDescriptor> keyspaces, CutSearch.Ask ask, TimeProvider time, Func<double> jitter)
{
    public const int RoundsWithoutPause = 5;

    // A pause is in vain if a leader changes, or still rests from the pause of another backup.
    public const int MostPauses = 5;

    // Open transactions must finish within a pause, and two rounds must follow. Far apart, that takes longer than a usual pause.
    private const int RoundsOfPause = 8;

    private readonly (KeyspaceDescriptor Keyspace, int Number)[] shards =
        [.. keyspaces.SelectMany(static keyspace => Enumerable.Range(0, keyspace.ShardCount).Select(number => (keyspace, number)))];

    /// <summary>Sends a step to the leader of a shard.</summary>
    public delegate Task<ScanReply> Ask(
        KeyspaceDescriptor keyspace, int number, CutStep step, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Returns a cut, or why there is none. The time limit is for each request.</summary>
    public async Task<KeyspaceCut> RunAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        for (var pauses = 0; ; pauses++)
        {
            // These rounds also find all leaders, so that no shard is paused while another one cannot answer.
            ScanReply[]? looks = null;
            var length = Cut.MaxProlongedPause;
            for (var round = 0; round < RoundsWithoutPause; round++)
            {
                var begunAt = time.GetTimestamp();
                (var cut, looks) = await LookAgainAsync(looks, CutStep.Look, timeout, cancellationToken).ConfigureAwait(false);
                length = new(Math.Clamp(RoundsOfPause * time.GetElapsedTime(begunAt).Ticks, Cut.MaxPause.Ticks, length.Ticks));
                if ((cut ?? FindRefusal(looks)) is { } result)
                {
                    return result;
                }
            }

            if (pauses == MostPauses)
            {
                return GiveUp(looks!);
            }

            var pause = new Deadline(time, length);
            if (await LookInPauseAsync(pause, length > Cut.MaxPause, cancellationToken).ConfigureAwait(false) is { } found)
            {
                return found;
            }

            // The random part keeps two backups from ending each other's pauses again.
            await Task.Delay((length - pause.Remaining) * (Cut.RestsOfPause + jitter()), time, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    // Null if another pause may do better.
    private async Task<KeyspaceCut?> LookInPauseAsync(Deadline pause, bool prolongs, CancellationToken cancellationToken)
    {
        ScanReply[]? paused = null;
        try
        {
            var looks = paused = await AskAllAsync(CutStep.Pause, pause.Remaining, cancellationToken).ConfigureAwait(false);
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
            }

            return denied < 0 ? null : KeyspaceCut.Refused(
                RejectionReason.AccessDenied,
                "keys keep changing, so a consistent snapshot must pause writes for a moment. That needs the 'write' permission on all of "
                    + $"keyspace '{shards[denied].Keyspace.Name}'. Grant it, or try again when there are no writes");
        }
        finally
        {
            // Also after a cancellation. The replies do not matter, because a pause ends by itself.
            await Task.WhenAll(shards.Where((_, at) => paused is null || !IsDenied(paused[at]))
                .Select(shard => ask(shard.Keyspace, shard.Number, CutStep.Resume, Cut.MaxPause, CancellationToken.None)))
                .ConfigureAwait(false);
        }
    }

    private static bool IsDenied(ScanReply reply) => reply.Rejection is { Reason: RejectionReason.AccessDenied };

    private async Task<(KeyspaceCut? Cut, ScanReply[] Looks)> LookAgainAsync(
        ScanReply[]? earlier, CutStep step, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var between = time.GetUtcNow();
        var looks = await AskAllAsync(step, timeout, cancellationToken).ConfigureAwait(false);
        return (earlier is not null && Cut.IsExact(earlier, looks) ? new(TokensOf(earlier), between) : null, looks);
    }

    private Task<ScanReply[]> AskAllAsync(CutStep step, TimeSpan timeout, CancellationToken cancellationToken) =>
        Task.WhenAll(shards.Select(shard => ask(shard.Keyspace, shard.Number, step, timeout, cancellationToken)));

    private WatchToken[] TokensOf(ScanReply[] looks)
    {
        var (tokens, next) = (new WatchToken[keyspaces.Count], 0);
        for (var i = 0; i < tokens.Length; next += keyspaces[i++].ShardCount)
        {
            tokens[i] = WatchToken.OfAllShards(
                keyspaces[i].Group, looks.Skip(next).Take(keyspaces[i].ShardCount).Select(static look => look.Revision));
        }

        return tokens;
    }

    private KeyspaceCut? FindRefusal(ScanReply[] looks) =>
        Array.FindIndex(looks, static look => look.Rejection is not null) is var at and >= 0
            ? KeyspaceCut.Refused(looks[at].Rejection!.Reason, $"shard {ShardAt(at)}: {looks[at].Rejection!.Detail}")
            : null;

    private KeyspaceCut GiveUp(ScanReply[] looks) => KeyspaceCut.Refused(
        RejectionReason.Unavailable,
        $"{MostPauses} write pauses did not produce a consistent snapshot: "
            + (Array.FindIndex(looks, static look => look.UnchangedSince is null) is var at and >= 0
                ? $"shard {ShardAt(at)} has unfinished transactions" : "keys have changed in each")
            + ". 'multidc status' shows whether all shards have steady leaders. Let only one backup run at a time, near the leaders");

    private ShardId ShardAt(int at) => shards[at].Keyspace.ShardAt(shards[at].Number);
}
