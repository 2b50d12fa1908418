using CsCheck;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.Deadlines.Tests;

public sealed class CoreTests
{
    [Fact]
    public void Names_and_times_are_checked_when_a_deadline_is_described()
    {
        Assert.Equal(100, Deadline.Cancel(new('é', 100)).Name.Length);
        Assert.All(["", new string('é', 101), "\ud800"], static name => Assert.Throws<ArgumentException>(() => Deadline.Cancel(name)));
        Assert.Throws<ArgumentNullException>(static () => Deadline.After(null!, TimeSpan.Zero));
        Assert.Throws<ArgumentOutOfRangeException>(static () => Deadline.After("a", Timeout.InfiniteTimeSpan));
        Assert.Throws<ArgumentOutOfRangeException>(static () => Deadline.After("a", TimeSpan.MaxValue));
        Assert.Throws<ArgumentOutOfRangeException>(static () => Deadline.At("a", default));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    [InlineData(10_000, 1)]
    [InlineData(10_001, 2)]
    [InlineData(2_534_023_007_999_999_999, 253_402_300_799_999)]
    public void A_time_is_rounded_up_as_far_as_it_can_be_read_back(long ticks, long expected) => Assert.Equal(
        expected, StoredDeadline.Of(GrainId.Create("a", "b"), "c", DateTimeOffset.UnixEpoch.AddTicks(ticks), Guid.Empty).At);

    [Fact]
    public void The_agenda_is_bounded_and_retries_leave_half_of_it_free()
    {
        var agenda = new Agenda(capacity: 4, slots: 3);
        int[] times = [4, 2, 3, 1, 5];
        Assert.Equal([true, true, true, true, false], times.Select(at => agenda.TryAdd(new("a/b", "c", at, Guid.NewGuid()), 0)).ToList());
        Assert.Empty(agenda.TakeDue(0));

        var due = agenda.TakeDue(10);
        Assert.Equal([1, 2, 3], due.Select(static one => one.RunAt));
        Assert.Null(agenda.NextAt);
        foreach (var appointment in due)
        {
            agenda.FreeSlot();
            agenda.End(appointment, AttemptResult.Failed, 10);
        }

        Assert.Equal(2, agenda.Count);
        Assert.Equal([4], agenda.TakeDue(1009).Select(static one => one.RunAt));
        Assert.Equal([3], agenda.TakeDue(1010).Select(static one => one.Deadline.At));
    }

    [Theory]
    [InlineData(0, 1_000L)]
    [InlineData(10_000, 15_000L)]
    [InlineData(60_000, 90_000L)]
    [InlineData(60_001, null)]
    public void The_pause_after_a_failure_grows_until_the_scan_takes_over(long now, long? expected) =>
        Assert.Equal(expected, DeadlineRules.FindRetryTime(AttemptResult.Failed, 0, now));

    [Fact]
    public void In_each_round_one_silo_scans_a_shard_and_all_clusters_have_a_turn() =>
        Gen.Select(Gen.Int[1, 5].Array[1, 4], Gen.Int[0, 100]).Sample(static (sizes, shard) =>
        {
            SiloRecord[] silos =
            [
                .. sizes.SelectMany(static (size, cluster) =>
                    Enumerable.Range(0, size).Select(silo => new SiloRecord($"{cluster}.{silo}", $"{cluster}", "", "", ""))),
            ];
            var scanners = Enumerable.Range(0, sizes.Length)
                .Select(round => Assert.Single(silos, silo => ScanShare.Of(silos, silo.Id)!.Includes(shard, round)));
            Assert.Equal(sizes.Length, scanners.DistinctBy(static silo => silo.Cluster).Count());
        });
}
