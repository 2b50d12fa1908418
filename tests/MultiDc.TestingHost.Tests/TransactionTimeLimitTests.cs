using MultiDc.Client;
using MultiDc.TestingHost.InMemory;

namespace MultiDc.TestingHost.Tests;

/// <summary>The limit is an hour, and only the second run takes time. With 40 minutes no third fits, and with 60 it is too late.</summary>
public sealed class TransactionTimeLimitTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromHours(1);

    private readonly StoppedClock clock = new();
    private readonly InMemoryMultiDc multiDc;
    private int runs;

    public TransactionTimeLimitTests() => multiDc = new(new MemorySystem(TimeProvider.System).WithDefaultKeyspace(8, true), null, clock);

    private MultiDcKeyspace Data => multiDc.CreateClient().Keyspace("default");

    public void Dispose() => multiDc.Dispose();

    [Theory]
    [InlineData(40)]
    [InlineData(60)]
    public async Task A_reader_of_busy_keys_who_may_not_write_is_told_so(int minutes)
    {
        var (here, there) = await TransactionWorkloads.KeysOfTwoShardsAsync(multiDc.Client);
        multiDc.Faults.OnWrite = static (_, _) => WriteFault.Reject(RejectionReason.AccessDenied);
        var denied = Assert.IsType<Rejected>(await multiDc.Client.AddAsync("default", here, 1));
        var rejected = Assert.IsType<Rejected>(await multiDc.Client.TransactAsync("default", async tx =>
        {
            await tx.LoadAsync(here, there);
            await DisturbAsync(there, minutes);
        }, Limit));
        Assert.Equal((RejectionReason.Overloaded, 2), (rejected.Reason, runs));
        Assert.EndsWith(denied.Detail, rejected.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(40)]
    [InlineData(60)]
    public async Task Endless_conflicts_end_at_the_time_limit(int minutes)
    {
        var rejected = Assert.IsType<Rejected>(await multiDc.Client.TransactAsync("default", async tx =>
        {
            tx.Put("{t}/copy", $"{await tx.GetNumberAsync("{t}/n")}");
            await DisturbAsync("{t}/n", minutes);
        }, Limit));
        Assert.Equal((RejectionReason.Overloaded, 2), (rejected.Reason, runs));
        Assert.Contains("others changed its keys", rejected.Detail, StringComparison.Ordinal);
        Assert.Null(await Data.GetStringAsync("{t}/copy"));
    }

    private async Task DisturbAsync(string key, int minutes)
    {
        await Data.AddAsync(key, 1);
        clock.Elapsed += TimeSpan.FromMinutes(++runs == 2 ? minutes : 0);
    }

    // Its timers are real, so pauses end by themselves.
    private sealed class StoppedClock : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;
    }
}
