namespace MultiDc.OrleansProviders;

/// <summary>The options of the reminder table.</summary>
public sealed class MultiDcReminderTableOptions : MultiDcProviderOptions
{
    /// <summary>
    /// Whether a silo claims each due time in MultiDc before it fires the reminder, so that only one of several clusters does. Silos then
    /// fetch changes every 30 s, unless <see cref="ReminderOptions.RefreshReminderListPeriod"/> is set. An application with only one
    /// cluster can turn it off to save a write for each tick, but then loses the ticks that Orleans skips. Default: true.
    /// </summary>
    public bool ClaimTicks { get; set; } = true;

    /// <summary>
    /// How long other clusters leave a tick to the cluster that registered the reminder or fired it last. They wait half the reminder's
    /// period at most. It should exceed the difference between the clusters' clocks. Default: 5 s.
    /// </summary>
    public TimeSpan TakeoverDelay { get; set; } = TimeSpan.FromSeconds(5);

    internal override IEnumerable<string> OwnProblems(IServiceProvider services, string name) =>
        TakeoverDelay < TimeSpan.Zero || TakeoverDelay > TimeSpan.FromHours(1)
            ? [$"TakeoverDelay is {TakeoverDelay}. Set it between zero and one hour, as hh:mm:ss."]
            : [];
}
