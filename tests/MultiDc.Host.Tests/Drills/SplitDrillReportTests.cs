using MultiDc.Linearizability;
using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Drills.Splitting;

namespace MultiDc.Host.Tests.Drills;

/// <summary>What the split drill makes of planted faults.</summary>
[Trait("Check", "true")]
public sealed class SplitDrillReportTests
{
    private static readonly SplitSeen Good = new(1, 9, 10, 10, default, default, 0, 0, RightKeys: 100, 5, null);

    [Fact]
    public void A_kill_excuses_failed_requests_and_lost_locks_and_nothing_else()
    {
        Assert.True(IsKept(Good));
        Assert.All([Good with { FailedPuts = 1 }, Good with { LostLocks = 1 }], static seen =>
            Assert.Equal((false, true), (IsKept(seen), IsKept(seen, killedAt: 5))));
        Assert.DoesNotContain([Good with { RightKeys = 99 }, Good with { WatchProblem = "a gap" }], static seen => IsKept(seen, 5));
        Assert.False(IsKept(Good, killedAt: 5, sum: 1));
        Assert.False(IsKept(Good, killedAt: 10));
    }

    private static bool IsKept(SplitSeen seen, long? killedAt = null, long sum = 24_000) => new SplitDrillReport(
        new(100, 1, killedAt is not null, default), seen,
        [.. Enumerable.Range(0, 40)
            .Select(static id => new BankNote(id, (BankWork)(id % 4), 1, id) { End = id, Result = OperationResult.Ok })],
        sum, [], killedAt).IsKept;
}
