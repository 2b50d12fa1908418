namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>
/// Judges one other silo by the answers to a steady series of pings. Pure: the caller tells the time. An answer is late when it takes
/// longer than the usual round trip plus a margin. The margin grows with the delays from which this pair has recovered by itself lately.
/// A delay that lasts teaches nothing, or a slow link would soon look normal. Nor do the ups and downs within it.
/// </summary>
/// <param name="leastMargin">The margin if no delay was seen.</param>
internal sealed class FailureDetector(TimeSpan leastMargin)
{
    /// <summary>A passing delay widens the margin for at most this time, and for at least half of it.</summary>
    public static readonly TimeSpan DelayMemory = TimeSpan.FromSeconds(50);

    /// <summary>A round trip that stays longer for this time is the usual one.</summary>
    public static readonly TimeSpan UsualMemory = TimeSpan.FromMinutes(2);

    // A delay has passed if quicker answers came within this many pings before and after it.
    private const int Neighbours = 10;

    private readonly RecentMax negatedUsual = new(UsualMemory);
    private readonly RecentMax passingDelay = new(DelayMemory);
    private readonly List<TimeSpan> unanswered = [];
    private readonly List<(TimeSpan RoundTrip, TimeSpan QuickestBefore)> answers = [];

    /// <summary>A ping is sent now.</summary>
    public void Sent(TimeSpan now) => unanswered.Add(now);

    /// <summary>A ping will get no answer.</summary>
    public void Failed(TimeSpan sentAt) => unanswered.Remove(sentAt);

    /// <summary>A ping is answered now.</summary>
    public void Answered(TimeSpan sentAt, TimeSpan now)
    {
        var roundTrip = now - sentAt;
        unanswered.RemoveAll(other => other <= sentAt);
        negatedUsual.Add(-roundTrip, now);
        var quickEnough = leastMargin - negatedUsual.At(now);
        foreach (var earlier in answers)
        {
            if (Max(earlier.QuickestBefore, roundTrip) is var around && around <= quickEnough)
            {
                passingDelay.Add(earlier.RoundTrip - around, now);
            }
        }

        answers.Add((roundTrip, answers.Count == 0 ? roundTrip : answers.Min(static answer => answer.RoundTrip)));
        if (answers.Count > Neighbours)
        {
            answers.RemoveAt(0);
        }
    }

    /// <summary>
    /// The number of pings in a row that are late, up to the newest that is answered or late. Zero before the first answer.
    /// </summary>
    /// <param name="now">The time.</param>
    /// <param name="ownStall">The longest time for which this process has stood still lately.</param>
    public int CountLate(TimeSpan now, TimeSpan ownStall)
    {
        if (-negatedUsual.At(now) is not { } usual)
        {
            return 0;
        }

        var timeout = usual + Max(leastMargin, 2 * Max(ownStall, passingDelay.At(now).GetValueOrDefault()));
        var answeredLate = answers.Count - 1 - answers.FindLastIndex(answer => answer.RoundTrip <= timeout);
        return answeredLate + unanswered.Count(sentAt => now - sentAt > timeout);
    }

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
