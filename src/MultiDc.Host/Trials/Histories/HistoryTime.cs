namespace MultiDc.Trials.Histories;

/// <summary>The time in histories: nanoseconds since a timestamp. All processes of a machine share this clock.</summary>
internal static class HistoryTime
{
    public static long NanosecondsSince(this TimeProvider time, long startedAt) =>
        (long)(time.GetElapsedTime(startedAt).TotalMilliseconds * 1_000_000);
}
