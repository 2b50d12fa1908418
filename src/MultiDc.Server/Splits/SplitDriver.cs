using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Splits;

/// <summary>
/// Takes a split forward: copy, seal, switch, retire, open. All progress is in the shards and the ring. So a driver may die at any moment,
/// and two do no harm. Parents stop before the switch, children begin after it, and the ring chooses between switch and unseal.
/// </summary>
internal sealed class SplitDriver(ISplitCalls calls, TimeProvider time)
{
    /// <summary>From this round on, the passes are said not to shrink.</summary>
    public const int LateRound = 12;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan LongestSeal = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan IntentPause = TimeSpan.FromMilliseconds(5);

    // After this time, a step returns. So a cancellation or another driver's seal is noticed.
    private static readonly TimeSpan Slice = TimeSpan.FromSeconds(3);

    // In late rounds, the pause may be longer rather than never come.
    private const int LatePages = 3;

    // After a page of the first pass, the driver rests as long as it has worked. If clients write, it rests this many times as long.
    private const int RestsBesideWriters = 3;

    private TimeLimit rest = new(time, default);
    private int failedSeals;
    private string? sealFailure;
    private bool hasLooked;

    // The quickest look at the shards. Waiting for the network takes nothing from clients.
    private TimeSpan roundTrip = TimeSpan.MaxValue;

    public int MaxPageRows { get; init; } = 2048;

    private int FullPassesAtOnce => Math.Clamp((int)(roundTrip.TotalMilliseconds / 50), 1, 8);

    /// <summary>Unlike Task.WhenAll, it never goes on in another thread.</summary>
    public static async Task<TResult[]> AllAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult>> work, int atOnce = 1024)
    {
        var (results, begun) = (new List<TResult>(), new Queue<Task<TResult>>());
        foreach (var item in items)
        {
            results.AddRange(begun.Count == atOnce ? [await begun.Dequeue()] : []);
            begun.Enqueue(work(item));
        }

        while (begun.TryDequeue(out var next))
        {
            results.Add(await next);
        }

        return [.. results];
    }

    /// <summary>Works for some seconds. Returns what is in the way, or null if the next step may follow at once.</summary>
    public async Task<string?> StepAsync(string name)
    {
        if (await calls.ChangeRingAsync(static ring => ring) is not { } ring)
        {
            return "the ring does not answer";
        }

        return !ring.TryGetKeyspace(name, out var keyspace) ? null : keyspace.Split?.Phase switch
        {
            SplitPhase.Copying => await CopyAsync(keyspace),
            SplitPhase.Cancelling => await CancelAsync(keyspace),
            SplitPhase.Switched => await OpenAsync(ring, keyspace),
            _ => null,
        };
    }

    private async Task<string?> CopyAsync(KeyspaceDescriptor keyspace)
    {
        const string Silence = "some of the old or new shards do not answer";
        var children = keyspace.OtherGroup!;
        ParentCopy[] copies =
        [
            .. Enumerable.Range(0, children.ShardCount).GroupBy(child => children.ParentOf(child, keyspace))
                .Select(own => new ParentCopy(calls, keyspace, children, own.Key, [.. own], MaxPageRows)),
        ];
        var lookedAt = time.GetTimestamp();
        var isKnown = !(await AllAsync(copies, copy => copy.LookAsync(new(time, LongestSeal)))).Contains(false);
        if (copies.Any(static copy => copy.Parent?.State.Phase == ShardPhase.Sealed))
        {
            return await (isKnown ? SwitchAsync(keyspace, copies) : GiveUpAsync(keyspace, Silence));
        }

        if (!isKnown)
        {
            return Silence;
        }

        // The first look has waited for the founding of the children, and would pass for a long way.
        roundTrip = new(Math.Min(roundTrip.Ticks, time.GetElapsedTime(lookedAt).Ticks));
        if (!hasLooked)
        {
            hasLooked = true;
            return null;
        }

        var (slice, first) = (new TimeLimit(time, Slice), Array.FindAll(copies, static copy => copy.Position.Pass == 0));
        var isCurrent = Array.TrueForAll(copies, static copy => copy.Position.Pass == copy.Parent!.State.Round);
        var copied = await (first.Length > 0
            ? AllAsync(first.TakeWhile(_ => slice.Left > TimeSpan.Zero), copy => PassAsync(copy, slice), FullPassesAtOnce)
            : AllAsync(copies, copy => PassAsync(copy, slice)));
        return copied.Contains(false) ? Silence
            : !isCurrent || !copies.All(static copy =>
                copy.Position.Row.IsEmpty && copy.Pages <= (copy.Position.Pass > LateRound ? LatePages : 1)) ? null
            : !copies.All(static copy => copy.IsCounted) ? "shards still count their rows"
            : rest.Left > TimeSpan.Zero ? $"it is waiting to retry, because the last write pause did not complete the switch: {sealFailure}"
            : await SwitchAsync(keyspace, copies);
    }

    private async Task<bool> PassAsync(ParentCopy copy, TimeLimit slice)
    {
        for (var pass = copy.Position.Pass; ;)
        {
            var (begunAt, revision) = (time.GetTimestamp(), copy.Parent!.Revision);

            // Marks must not fill the disk while a split does not end.
            if (await copy.CopyPageAsync(seals: false, new(time, CallTimeout)) is not { } bytes
                || (pass >= LateRound && !await copy.SweepAsync(new(time, CallTimeout))))
            {
                return false;
            }

            if (copy.Position.Pass != pass)
            {
                return true;
            }

            // Later passes must outrun the writers.
            var worked = (time.GetElapsedTime(begunAt) - roundTrip) * (copy.Parent.Revision == revision ? 1 : RestsBesideWriters);
            await calls.PaceAsync(bytes, pass == 0 && worked > TimeSpan.Zero ? worked : default);
            if (slice.Left == TimeSpan.Zero)
            {
                return true;
            }
        }
    }

    private async Task<string?> SwitchAsync(KeyspaceDescriptor keyspace, ParentCopy[] copies)
    {
        // A seal takes several round trips, and more if it waits for transactions.
        var isFar = hasLooked && roundTrip > LongestSeal / 8;
        var limit = new TimeLimit(time, LongestSeal * (failedSeals < 2 && !isFar ? 1 : 2));
        if ((await AllAsync(copies, SealAsync)).Contains(false))
        {
            return await GiveUpAsync(keyspace, "the last changes were not copied in time");
        }

        if (!copies.All(static copy => copy.Agrees))
        {
            return await GiveUpAsync(keyspace, "the sizes of the old and new shards are not known to agree");
        }

        return await calls.ChangeRingAsync(ring => ring.WithSwitched(keyspace)) is { } after
            && after.TryGetKeyspace(keyspace.Name, out var switched) && switched.Split?.Phase == SplitPhase.Switched
            ? await OpenAsync(after, switched) : null;

        async Task<bool> SealAsync(ParentCopy copy)
        {
            while (!copy.IsComplete && limit.Left > TimeSpan.Zero)
            {
                await (await copy.CopyPageAsync(seals: true, limit) is null ? Task.Delay(IntentPause, time) : Task.CompletedTask);
            }

            return copy.IsComplete;
        }
    }

    // Only the ring can rule a switch out. So it changes first.
    private async Task<string?> GiveUpAsync(KeyspaceDescriptor keyspace, string why)
    {
        if (await calls.ChangeRingAsync(ring => ring.WithSplitPhase(keyspace, SplitPhase.Copying)) is { } after
            && after.TryGetKeyspace(keyspace.Name, out var now) && now.Split is { Phase: SplitPhase.Copying } split)
        {
            await TellAsync(now, new(SplitStep.Unseal, split.Incarnation, split.Attempt));
        }

        rest = new(time, LongestSeal * (2 << Math.Min(failedSeals++, 8)));
        sealFailure = why;
        return why;
    }

    private async Task<string?> OpenAsync(RingSnapshot ring, KeyspaceDescriptor keyspace)
    {
        // A client that meets a retired parent asks its datacenter for the ring.
        await calls.TellRingAsync(ring);
        var parents = keyspace.Parents!;
        var families = Enumerable.Range(0, keyspace.ShardCount).GroupBy(child => keyspace.ParentOf(child, parents));
        if ((await AllAsync(families, HandOverAsync)).Contains(false))
        {
            return "some shards have not confirmed the switch";
        }

        await calls.ChangeRingAsync(now => now.WithSplitPhase(keyspace, SplitPhase.Retired));
        return null;

        // A sealed parent serves reads and renews leases. So it retires before its children open.
        async Task<bool> HandOverAsync(IGrouping<int, int> children) =>
            await TellAsync(parents, children.Key, new(SplitStep.Retire, keyspace.Incarnation)) is not null
            && !(await AllAsync(children, child => TellAsync(keyspace, child, new(SplitStep.Open, keyspace.Incarnation)))).Contains(null);
    }

    private async Task<string?> CancelAsync(KeyspaceDescriptor keyspace)
    {
        var split = keyspace.Split!.Incarnation;
        if ((await TellAsync(keyspace, new(SplitStep.Cancel, split))).Contains(null))
        {
            return "some shards have not confirmed the cancellation";
        }

        if ((await TellAsync(keyspace, new(SplitStep.Sweep, split, Round: int.MaxValue)))
            .All(static parent => parent?.State.Position.Pass == int.MaxValue))
        {
            await calls.ChangeRingAsync(ring => ring.WithSplitEnded(keyspace));
        }

        return null;
    }

    private Task<SplitReply?[]> TellAsync(KeyspaceDescriptor group, SplitCommand step) =>
        AllAsync(Enumerable.Range(0, group.ShardCount), shard => TellAsync(group, shard, step));

    private Task<SplitReply?> TellAsync(KeyspaceDescriptor group, int shard, SplitCommand step) =>
        calls.AskAsync(group, shard, new(KeyValueCommandCodec.Encode(step)), CallTimeout);
}
