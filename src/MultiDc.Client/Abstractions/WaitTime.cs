using System.Runtime.CompilerServices;

namespace MultiDc;

/// <summary>
/// Checks how long a caller waits. Every public method accepts zero or more, or <see cref="Timeout.InfiniteTimeSpan"/> to wait without
/// limit. That value is minus one millisecond, so code that calculates with it would not wait at all.
/// </summary>
internal static class WaitTime
{
    /// <summary>Replaces an infinite wait where a number is needed. Timers accept only half a day more.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(49);

    /// <summary>Returns the time if it is valid.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is negative, and not infinite.</exception>
    public static TimeSpan Require(TimeSpan time, [CallerArgumentExpression(nameof(time))] string? name = null) =>
        time >= TimeSpan.Zero || time == Timeout.InfiniteTimeSpan
        ? time
        : throw new ArgumentOutOfRangeException(
            name, time, $"the time must be zero or more, or {nameof(Timeout)}.{nameof(Timeout.InfiniteTimeSpan)}");

    /// <summary>Returns the time if it is valid and finite.</summary>
    /// <exception cref="ArgumentOutOfRangeException">It is negative or infinite.</exception>
    public static TimeSpan RequireFinite(TimeSpan time, [CallerArgumentExpression(nameof(time))] string? name = null) =>
        time >= TimeSpan.Zero
        ? time
        : throw new ArgumentOutOfRangeException(
            name, time, time == Timeout.InfiniteTimeSpan ? "it cannot be infinite" : "the time must not be negative");

    /// <summary>The remaining time. Infinite if the time to wait is infinite, otherwise never negative.</summary>
    public static TimeSpan Left(TimeSpan time, TimeSpan elapsed) =>
        time == Timeout.InfiniteTimeSpan ? time : time > elapsed ? time - elapsed : TimeSpan.Zero;

    /// <summary>The time as a number that can be compared and given to a timer.</summary>
    public static TimeSpan Finite(TimeSpan time) => time == Timeout.InfiniteTimeSpan || time > Longest ? Longest : time;

    /// <summary>Describes which time spans of an options object are negative. Properties that are added later are checked too.</summary>
    /// <param name="options">The options.</param>
    /// <param name="section">The prefix of the properties' names.</param>
    /// <param name="mayBeInfinite">The names of those that may be infinite.</param>
    public static IEnumerable<string> Problems(object options, string section, params string[] mayBeInfinite) =>
        from property in options.GetType().GetProperties()
        where property.PropertyType == typeof(TimeSpan)
        let time = (TimeSpan)property.GetValue(options)!
        where time < TimeSpan.Zero && !(time == Timeout.InfiniteTimeSpan && mayBeInfinite.Contains(property.Name))
        select $"{section}{property.Name} {(time == Timeout.InfiniteTimeSpan ? "cannot be infinite" : $"{time} must not be negative")}";
}
