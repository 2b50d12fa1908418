namespace MultiDc.Server.Pump;

/// <summary>What has happened to a follower since the last sample.</summary>
/// <param name="Seconds">The time since then.</param>
/// <param name="TakenBytes">What it has confirmed, of its snapshot or of the log.</param>
/// <param name="WrittenBytes">By how much the leader's log has grown.</param>
/// <param name="SnapshotBytes">What it lacks of the snapshot that is on its way. Null: none is.</param>
/// <param name="LogBytes">What it lacks of the log. Zero if it keeps up.</param>
internal readonly record struct CatchUpSample(double Seconds, long TakenBytes, long WrittenBytes, long? SnapshotBytes, long LogBytes)
{
    /// <summary>True if it is heard, but gets nothing because other shards have their turn.</summary>
    public bool IsQueued { get; init; }

    /// <summary>True if a limit has delayed writes lately.</summary>
    public bool IsSlowed { get; init; }

    /// <summary>True if its silo reports that it is degraded.</summary>
    public bool IsDegraded { get; init; }
}

/// <summary>
/// Decides how fast a shard may be written to, so that one follower catches up. Pure.
/// <list type="bullet">
/// <item>During a snapshot the log only grows. Writers get what is left of the budget, spread over the time that is left.</item>
/// <item>After that the follower must gain. If it does not, writers get half of its speed until it has caught up.</item>
/// <item>A follower that confirms nothing limits nobody.</item>
/// <item>Nor does one that is degraded or far too slow (<see cref="CatchUpAllowance"/>), unless it is recovering at a sound speed.</item>
/// </list>
/// </summary>
/// <param name="harshSeconds">How long writers may be nearly stopped.</param>
internal sealed class CatchUpPace(double harshSeconds = 600)
{
    /// <summary>How long a follower may confirm nothing, or fail to gain, before that has consequences.</summary>
    public const double PatienceSeconds = 10;

    // Less than this may be in flight to a far follower. Fewer writes would not bring it nearer.
    private const long FarBehindBytes = 16 << 20;
    private const long CaughtUpBytes = 64 << 10;

    // On a narrow link, a follower falls behind in a burst and catches up afterwards. A limit would only halve the burst's throughput.
    private const double FarBehindSeconds = 120;

    // Half of a lower speed is not enough for a few small writes a second, so a limit would cause an outage over a small backlog.
    private const double TrickleBytesPerSecond = 8_000;

    // A follower of this speed is sound. After an absence it gets its limit, however much the writers want.
    private const double SoundBytesPerSecond = 1_000_000;

    // The limit stays for so long after the end, because a learner must still ask for its vote.
    private const double SettleSeconds = 3;
    private const double SmoothingSeconds = 3;
    private const double ShareOfWriters = 0.5;
    private const double MostShareWhileGaining = 0.8;
    private const double LongestEstimateSeconds = 30 * 86_400;

    // The queue itself stands still if the followers in front of it hang.
    private const double LongestQueuedSeconds = 120;

    // A follower that lacks the writes of fewer samples when it is first behind was not away.
    private const int SlipSamples = 5;

    private readonly CatchUpAllowance allowance = new(harshSeconds);
    private CatchUpSample last;
    private double queuedSeconds;
    private double speed;
    private double writeRate;
    private double silentSeconds;
    private double losingSeconds;
    private double settledSeconds;
    private double limitedSeconds;
    private double restSeconds;
    private double soundSeconds;
    private bool mustGain;
    private bool hasSlipped;
    private int snapshots;

    /// <summary>The most bytes that the log may grow by in a second. Null: no limit.</summary>
    public double? Limit { get; private set; }

    /// <summary>True if the follower has confirmed nothing for long.</summary>
    public bool IsStalled => silentSeconds - Math.Min(queuedSeconds, LongestQueuedSeconds) >= PatienceSeconds;

    /// <summary>True if nothing must be remembered of a follower that has caught up.</summary>
    public bool IsSettled => Limit is null && !allowance.IsInUse;

    /// <summary>The time until it has caught up. Null if it does not gain.</summary>
    public long? SecondsLeft
    {
        get
        {
            var isHelped = Limit is not null && (last.SnapshotBytes is not null || mustGain);
            var gain = speed - (isHelped ? Math.Min(writeRate, ShareOfWriters * speed) : writeRate);
            if (IsStalled || gain <= 0)
            {
                return null;
            }

            var copying = last.SnapshotBytes.GetValueOrDefault() / speed;
            return (long)Math.Ceiling(Math.Min(copying + ((last.LogBytes + (writeRate * copying)) / gain), LongestEstimateSeconds));
        }
    }

    /// <summary>
    /// A snapshot begins. A follower with too small a disk needs one after another. It may limit writers for a tenth of the time.
    /// </summary>
    public void NoteSnapshot()
    {
        restSeconds += ++snapshots > 2 ? 9 * limitedSeconds : 0;
        limitedSeconds = 0;
    }

    /// <summary>Decides anew. Call it about once a second.</summary>
    /// <param name="sample">The follower.</param>
    /// <param name="fullness">The part of the silo's budget that is used, from 0 to 1.</param>
    /// <param name="shareBytes">The budget, divided by the number of shards that need it.</param>
    public void Take(CatchUpSample sample, double fullness, double shareBytes)
    {
        Measure(sample);

        // The last tenth is a reserve, because the use of the budget is known late. Writers always get something.
        var roomBytes = Math.Max(0.9 - fullness, 0.01) * shareBytes;
        var limit = sample.SnapshotBytes is { } left ? LimitForSnapshot(left, fullness, roomBytes) : LimitForLog(fullness, roomBytes);
        var bytes = sample.SnapshotBytes ?? (sample.LogBytes / (1 - ShareOfWriters));
        var takesLog = limit is not null && sample.SnapshotBytes is null && speed > 0;
        allowance.Take(sample, writeRate, takesLog ? ShareOfWriters * speed : limit, speed > 0 ? bytes / speed : 0, hasSlipped);

        // A few free seconds can overflow the budget. So a dip in its speed does not end a recovery.
        soundSeconds = speed >= SoundBytesPerSecond ? PatienceSeconds : soundSeconds - sample.Seconds;
        var isRecovering = !hasSlipped && soundSeconds > 0;
        var isLeftBehind = (allowance.IsRefused || sample.IsDegraded) && !isRecovering;
        Limit = IsStalled || restSeconds > 0 || isLeftBehind ? null : limit;
    }

    private void Measure(CatchUpSample sample)
    {
        if (sample.SnapshotBytes.HasValue != last.SnapshotBytes.HasValue)
        {
            // Rows and entries travel at different speeds. The sample in which one follows the other tells neither.
            sample = sample with { TakenBytes = 0 };
            (speed, silentSeconds, queuedSeconds, losingSeconds, mustGain, hasSlipped) = (0, 0, 0, 0, false, false);
        }
        else if (last is { SnapshotBytes: null, LogBytes: 0 } && !mustGain)
        {
            (speed, silentSeconds, hasSlipped) = (0, 0, sample.LogBytes <= SlipSamples * sample.WrittenBytes);
        }

        last = sample;
        limitedSeconds += Limit is not null && sample.IsSlowed ? sample.Seconds : 0;
        restSeconds = Math.Max(0, restSeconds - sample.Seconds);
        writeRate = Smooth(writeRate, sample.WrittenBytes, sample.Seconds);
        if (sample.TakenBytes == 0)
        {
            silentSeconds += sample.Seconds;
            queuedSeconds += sample.IsQueued ? sample.Seconds : 0;
            return;
        }

        // Neither an absence nor a lack of work tells how fast it is. One that was far too slow before a pause still is.
        if (IsStalled)
        {
            (speed, losingSeconds, mustGain, hasSlipped) = (0, 0, false, hasSlipped && speed > 0 && allowance.IsRefused);
        }
        else if (!mustGain || sample.LogBytes > CaughtUpBytes)
        {
            speed = Smooth(speed, sample.TakenBytes, (speed > 0 ? silentSeconds : 0) + sample.Seconds);
        }

        (silentSeconds, queuedSeconds) = (0, 0);
    }

    // The first quarter of the budget is free for all, because most snapshots end within it.
    private double LimitForSnapshot(long leftBytes, double fullness, double roomBytes) => fullness < 0.25
        ? BurstLimit(roomBytes)
        : roomBytes / (PatienceSeconds + (speed > 0 ? leftBytes / speed : 6 * PatienceSeconds));

    private double? LimitForLog(double fullness, double roomBytes)
    {
        var isNear = last.LogBytes <= CaughtUpBytes;
        var isFar = last.LogBytes >= FarBehindBytes || (speed >= TrickleBytesPerSecond && last.LogBytes >= FarBehindSeconds * speed);
        var isLosing = !isNear && speed > 0 && writeRate > MostShareWhileGaining * speed;
        settledSeconds = isNear ? settledSeconds + last.Seconds : 0;
        losingSeconds = isLosing ? losingSeconds + last.Seconds : Math.Max(0, losingSeconds - last.Seconds);
        mustGain |= isLosing && (fullness >= 0.5 || (losingSeconds >= PatienceSeconds && isFar));
        mustGain &= settledSeconds < SettleSeconds;
        return mustGain ? ShareOfWriters * speed : isNear ? null : speed + BurstLimit(roomBytes);
    }

    // No load may use up the room before the next samples show it.
    private static double BurstLimit(double roomBytes) => roomBytes / 5;

    private static double Smooth(double rate, long bytes, double seconds) => seconds <= 0 ? rate
        : rate == 0 ? bytes / seconds
        : ((rate * SmoothingSeconds) + bytes) / (SmoothingSeconds + seconds);
}
