namespace MultiDc.OrleansStreams.Core;

/// <summary>The current time, as the core sees it.</summary>
/// <param name="Elapsed">The monotonic time since the stream was activated. All timeouts use it.</param>
/// <param name="UnixMilliseconds">The wall clock, which may be wrong. It only decides how long events are retained.</param>
/// <param name="SteppedForward">How far the wall clock has been set forward from its earliest setting in this process.</param>
internal readonly record struct Moment(TimeSpan Elapsed, long UnixMilliseconds, TimeSpan SteppedForward = default);
