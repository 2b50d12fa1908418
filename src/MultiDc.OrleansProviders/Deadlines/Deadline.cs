using System.Buffers;
using System.Text.Unicode;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.Deadlines.Hosting;
using Orleans.Core;

namespace MultiDc.OrleansProviders;

/// <summary>
/// Sets or cancels a named, one-time deadline of a global grain that implements <see cref="IDeadlineHandler"/>. It takes effect when you
/// pass it to <see cref="StateWriteExtensions.WriteStateAsync"/>.
/// </summary>
public sealed class Deadline : WriteEffect
{
    private Deadline(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var status = Utf8.FromUtf16(name, stackalloc byte[DeadlineRules.MaxNameBytes], out _, out _, replaceInvalidSequences: false);
        Name = status == OperationStatus.Done
            ? name
            : throw new ArgumentException(
                $"The name of a deadline must be valid Unicode, with at most {DeadlineRules.MaxNameBytes} bytes in UTF-8.", nameof(name));
    }

    /// <summary>The name, which is unique within the grain.</summary>
    public string Name { get; }

    /// <summary>The run that this write finishes.</summary>
    internal DueDeadline? Finishes { get; private init; }

    private TimeSpan? Delay { get; init; }

    private DateTimeOffset? Time { get; init; }

    /// <summary>Sets a deadline that is due this long after the write begins. It replaces an earlier one with this name.</summary>
    /// <exception cref="ArgumentException">The name is empty or longer than 200 bytes, or the delay is negative or too long.</exception>
    public static Deadline After(string name, TimeSpan delay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, DeadlineRules.MaxDelay);
        return new(name) { Delay = delay };
    }

    /// <summary>Sets a deadline that is due at this time, or at once if it has passed. It replaces an earlier one with this name.</summary>
    /// <exception cref="ArgumentException">The name is empty or longer than 200 bytes, or the time is before 1970.</exception>
    public static Deadline At(string name, DateTimeOffset time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, DateTimeOffset.UnixEpoch);
        return new(name) { Time = time };
    }

    /// <summary>Cancels the deadline with this name, if there is one.</summary>
    /// <exception cref="ArgumentException">The name is empty or longer than 200 bytes.</exception>
    public static Deadline Cancel(string name) => new(name);

    internal static Deadline Finish(DueDeadline due) => new(due.Name) { Finishes = due };

    /// <summary>Null unless it sets a deadline.</summary>
    internal DateTimeOffset? FindDueTime(DateTimeOffset now) => Time ?? now + Delay;

    internal override Func<Task> AddTo(Func<Task> write, WriteEffect[] effects, IStorage storage, bool clears)
    {
        var deadlines = DeadlineAccess.Open(storage, out var stateKey);
        var changes = deadlines.Prepare(stateKey, clears, [.. effects.Cast<Deadline>()]);
        return () => deadlines.ChangeAsync(changes, write);
    }
}
