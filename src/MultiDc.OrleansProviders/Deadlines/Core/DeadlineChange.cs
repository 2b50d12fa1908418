using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Deadlines.Core;

/// <summary>What a write of a state does to a deadline.</summary>
/// <param name="StateKey">The state whose write takes it.</param>
/// <param name="Clears">True if that write clears the state.</param>
/// <param name="Name">The deadline's name.</param>
/// <param name="Next">What it becomes. Null removes it.</param>
/// <param name="Finishes">If set, the write succeeds only while the deadline's key has this revision.</param>
internal sealed record DeadlineChange(string StateKey, bool Clears, string Name, StoredDeadline? Next, ulong? Finishes)
{
    /// <summary>Orleans merges writes that wait at the same time. The last change of each name wins, and all conditions stay.</summary>
    public static DeadlineChange[] Merge(IEnumerable<DeadlineChange> changes) =>
    [
        .. changes.GroupBy(static one => one.Name)
            .Select(static same => same.Last() with { Finishes = same.Max(static one => one.Finishes) }),
    ];

    /// <param name="write">The write of the state.</param>
    /// <param name="keys">The application's keys.</param>
    /// <param name="grain">The grain.</param>
    /// <param name="former">An earlier deadline with this name, if the activation knows one. Otherwise a scan discards its mark.</param>
    public StateChange AddTo(StateChange write, DeadlineKeys keys, GrainId grain, StoredDeadline? former)
    {
        var key = keys.Key(grain, Name);
        List<WriteOperation> steps = [.. write.Then];
        if (Next is null)
        {
            steps.Add(Do.Delete(key));
        }
        else
        {
            var value = StoredValue.OfJson(Next);
            steps.Add(Do.PutBytes(key, value));
            steps.Add(Do.PutBytes(keys.Mark(Next), value));
        }

        if (former is not null)
        {
            steps.Add(Do.Delete(keys.Mark(former)));
        }

        return write with { If = Finishes is { } revision ? [.. write.If, Conditions.Is(key, revision)] : write.If, Then = [.. steps] };
    }
}
