namespace MultiDc.Host.Locking;

/// <summary>Who got a signal from its sender.</summary>
internal enum SignalReach
{
    OnlyUs,

    /// <summary>Our process group, as from a terminal or <c>timeout</c>.</summary>
    Group,

    /// <summary>All processes of the job, as from systemd or another <c>multidc lock</c>.</summary>
    All,
}

/// <summary>Decides who still needs a signal that multidc has got. It counts ticks, so a pause of the process changes nothing.</summary>
internal sealed class SignalRouting
{
    // How much later than a probe our own handler may report a signal.
    private const int MemoryTicks = 50;

    // A parent such as sudo may repeat a signal of the group for us.
    private const int EchoTicks = 2;

    private readonly Dictionary<int, (SignalReach Reach, long Until)> seen = [];
    private int[] waiting = [];
    private long now;

    /// <summary>The processes to send a signal to.</summary>
    /// <param name="signal">The signal.</param>
    /// <param name="reach">Who has it already.</param>
    /// <param name="running">The processes of the job.</param>
    /// <param name="command">The command among them. Null if it has ended.</param>
    /// <param name="group">Our process group.</param>
    /// <param name="commandOnly">See <see cref="LockedCommand.SignalsCommandOnly"/>.</param>
    public static IEnumerable<ProcessEntry> Targets(
        int signal, SignalReach reach, ProcessEntry[] running, ProcessEntry? command, int group, bool commandOnly)
    {
        // A program that takes its children out of the group passes Ctrl-C on by itself.
        var isKey = reach == SignalReach.Group && Signals.HasKey(signal) && command?.Group == group;
        var meant = command is not null && (commandOnly || isKey || !Signals.AsksToEnd(signal)) ? [command] : running;
        return meant.Where(one => reach == SignalReach.OnlyUs || (reach == SignalReach.Group && one.Group != group));
    }

    /// <summary>Returns the signals of the tick before. They have waited, because a sender may begin with multidc and go on.</summary>
    /// <param name="received">The signals that multidc got since the last tick.</param>
    /// <param name="inside">The set of those that the probe in our group got.</param>
    /// <param name="outside">The set of those that the other probe got.</param>
    public List<(int Signal, SignalReach Reach)> Tick(int[] received, ulong inside, ulong outside)
    {
        now++;
        foreach (var signal in Signals.Passed.Where(one => ((inside | outside) & Signals.BitOf(one)) != 0))
        {
            var isForAll = (outside & Signals.BitOf(signal)) != 0 || ReachOf(signal) == SignalReach.All;
            seen[signal] = (isForAll ? SignalReach.All : SignalReach.Group, now + MemoryTicks);
        }

        var due = waiting.Select(signal => (Signal: signal, Reach: ReachOf(signal))).ToList();
        foreach (var (signal, reach) in due.Where(static one => one.Reach != SignalReach.OnlyUs))
        {
            seen[signal] = (reach, Math.Min(seen[signal].Until, now + EchoTicks));
        }

        waiting = received;
        return due;
    }

    private SignalReach ReachOf(int signal) =>
        seen.TryGetValue(signal, out var last) && now <= last.Until ? last.Reach : SignalReach.OnlyUs;
}
