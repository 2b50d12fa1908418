using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using Xunit.Abstractions;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Scans of 100 keys in eight shards. Each request takes one round trip of a fake clock, so the clock counts them.</summary>
public sealed class ScanRoundTripTests(ITestOutputHelper output)
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(20);
    private static readonly KeyspaceDescriptor Bank = new("bank", 8, [A, B, C]);

    private readonly FakeTimeProvider time = new();

    [Theory]
    [InlineData("no transaction ever", 0, 0)]
    [InlineData("earlier transactions", 5, 1)]
    public async Task A_whole_scan_takes_at_most_one_round_trip_more_than_a_paged_one(string history, ulong lastTransaction, int more)
    {
        // Other keys are written all the time, so each reply has a newer revision.
        var revision = 10UL;
        var world = new FakeDatacenters
        {
            Ring = static _ => Task.FromResult<RingSnapshot?>(RingSnapshot.Empty.WithKeyspace(Bank)),
            Scan = (shard, _, request) => AnswerAsync(
                new ScanReply(request.Cut == CutStep.None ? EntriesOf(shard) : [], false, null, new(++revision))
                {
                    LastTransaction = new(lastTransaction),
                }),
            Watch = (_, _, _) => AnswerAsync(new WatchReply([], new(revision), null, null)),
        };
        using var router = new ShardRouter(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        IMultiDcClient client =
            new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);

        var paged = await CountRoundTripsAsync(client.ScanPagedAsync("bank", KeyInterval.All));
        var whole = await CountRoundTripsAsync(client.ScanRangeAsync("bank", KeyInterval.All));

        output.WriteLine($"round trips with {history}: paged {paged}, whole {whole}");
        Assert.Equal((1, 1 + more), (paged, whole));
    }

    private static KeyValueEntry[] EntriesOf(ShardId shard) =>
    [
        .. from number in Enumerable.Range(100, 100)
           let key = Encoding.UTF8.GetBytes($"account/{number}")
           where Bank.ShardOf(key).Number == shard.Number
           select new KeyValueEntry(key, key, new(1), new(1), 1),
    ];

    private async Task<T> AnswerAsync<T>(T reply)
    {
        await Task.Delay(RoundTrip, time);
        return reply;
    }

    private async Task<int> CountRoundTripsAsync(IAsyncEnumerable<KeyValueEntry> scan)
    {
        var (count, took) = await time.DriveAsync(() => scan.CountAsync().AsTask());
        Assert.Equal(100, count);
        return (int)Math.Ceiling(took / RoundTrip);
    }
}
