using MultiDc.Testing.Time;
using Xunit.Abstractions;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests.Shards;

[Collection(Alone.Name)]
public sealed class FirstAttemptTests(ITestOutputHelper output)
{
    private const int Gets = 256;

    [Fact]
    public async Task Concurrent_gets_share_their_timers_and_allocate_little()
    {
        using var known = await KnownLeader.CreateAsync();
        var timersBefore = known.Time.Timers;
        var leastBytes = long.MaxValue;

        // Other threads only add bytes, so the best round counts.
        for (var round = 0; round < 20; round++)
        {
            var answer = new TaskCompletionSource<ReadResult>();
            known.World.Read = (_, _) => answer.Task;
            var before = GC.GetTotalAllocatedBytes(precise: true);
            var gets = Enumerable.Range(0, Gets).Select(_ => known.GetAsync()).ToArray();
            answer.SetResult(new ReadServed(null));
            var results = await Task.WhenAll(gets);
            leastBytes = Math.Min(leastBytes, (GC.GetTotalAllocatedBytes(precise: true) - before) / Gets);
            Assert.All(results, static result => Assert.IsType<ReadServed>(result));
        }

        output.WriteLine($"{leastBytes} bytes for each get, {known.Time.Timers - timersBefore} timers in all");
        Assert.InRange(known.Time.Timers - timersBefore, 0, 4);
        Assert.InRange(leastBytes, 1, 1999);
    }

    [Fact]
    public async Task The_retry_of_a_first_attempt_keeps_its_sequence_and_that_it_may_have_arrived()
    {
        using var known = await KnownLeader.CreateAsync();
        known.World.Write = (at, _) =>
        {
            known.World.NotConnected.Add(C);
            return at == C ? Never<WriteResult>() : Task.FromResult<WriteResult>(new Rejected(RejectionReason.SessionExpired, ""));
        };

        var (result, _) = await known.Time.DriveAsync(() => known.PutAsync());

        Assert.IsType<Unknown>(result);
        Assert.Equal([2UL, 2UL], known.World.Writes.Select(static write => write.Request.Sequence.Value));
    }

    [Fact]
    public async Task A_short_timeout_does_not_wait_for_the_shared_timer()
    {
        using var known = await KnownLeader.CreateAsync();
        known.World.Read = static (_, _) => Never<ReadResult>();
        known.Timeout = TimeSpan.FromMilliseconds(10);

        var (result, took) = await known.Time.DriveAsync(() => known.GetAsync());

        Assert.IsType<ReadRejected>(result);
        Assert.InRange(took.TotalMilliseconds, 10, 170);
    }

    [Fact]
    public async Task A_first_attempt_can_be_canceled()
    {
        using var known = await KnownLeader.CreateAsync();
        using var cancellation = new CancellationTokenSource();
        known.World.Read = static (_, _) => Never<ReadResult>();

        var get = known.GetAsync(cancellationToken: cancellation.Token);
        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => get.WaitAsync(TimeSpan.FromMinutes(1)));
    }
}
