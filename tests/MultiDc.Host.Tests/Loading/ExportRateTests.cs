using System.Diagnostics;
using MultiDc.Client;
using MultiDc.Grains;
using Xunit.Abstractions;

namespace MultiDc.Host.Tests.Loading;

/// <summary>Runs the same export with a whole scan and with a paged one, by turns, and prints their rates.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "long")]
public sealed class ExportRateTests(ITestOutputHelper output)
{
    private const int Keys = 400_000;
    private const int KeysOfBatch = 100;
    private const int WarmUpRounds = 2;
    private const int Rounds = 5;

    [Fact]
    public async Task A_large_export_has_as_many_bytes_as_a_paged_one()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { Datacenters = ["dc1"], Transactions = true });
        await cluster.WaitUntilAllRunAsync();
        await LoadAsync(cluster.Client.Keyspace("default").WithTimeout(TimeSpan.FromMinutes(1)));
        using var folder = new TemporaryFolder();

        List<double> pagedRates = [];
        List<double> wholeRates = [];
        for (var round = -WarmUpRounds; round < Rounds; round++)
        {
            var paged = await ExportAsync(new PagedClient(cluster.Client), folder.File("paged"));
            var whole = await ExportAsync(cluster.Client, folder.File("whole"));
            Assert.Equal(Keys + 1, File.ReadLines(folder.File("whole")).Count());
            Assert.Equal(new FileInfo(folder.File("paged")).Length, new FileInfo(folder.File("whole")).Length);
            if (round >= 0)
            {
                pagedRates.Add(paged);
                wholeRates.Add(whole);
            }
        }

        var (ofPaged, ofWhole) = (pagedRates.Order().ElementAt(Rounds / 2), wholeRates.Order().ElementAt(Rounds / 2));
        output.WriteLine($"keys a second: paged {ofPaged:0}, whole {ofWhole:0}, ratio {ofWhole / ofPaged:0.00}");
    }

    private static Task LoadAsync(MultiDcKeyspace keyspace)
    {
        var value = new string('x', 100);
        return Parallel.ForAsync(0, Keys / KeysOfBatch, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (batch, stop) =>
        {
            WriteOperation[] puts = [.. Enumerable.Range(0, KeysOfBatch).Select(at => Do.Put($"row/{{{batch}}}/{at}", value))];
            await keyspace.WriteAsync(BatchOperation.Of([], puts), stop);
        });
    }

    private static async Task<double> ExportAsync(IMultiDcClient client, string path)
    {
        await using var file = File.Create(path);
        var begunAt = Stopwatch.GetTimestamp();
        await Exports.RunAsync(client, file);
        return Keys / Stopwatch.GetElapsedTime(begunAt).TotalSeconds;
    }

    private sealed class PagedClient(IMultiDcClient inner) : DelegatingMultiDcClient(inner)
    {
        public override IAsyncEnumerable<KeyValueEntry> ScanAsync(
            string keyspace, ReadOnlyMemory<byte> prefix, TimeSpan? timeout, CancellationToken cancellationToken) =>
            Inner.ScanPagedAsync(keyspace, KeyInterval.OfPrefix(prefix), false, timeout, cancellationToken);

        protected override IMultiDcClient Wrap(IMultiDcClient other) => new PagedClient(other);
    }
}
