using MultiDc.Client;
using MultiDc.Grains;

namespace MultiDc.Server.Tests.Serving;

public sealed class LongScanTests
{
    [Theory]
    [InlineData(long.MaxValue, new[] { 256, 256, 256, 256, 1000, 1000 })]
    [InlineData(5000, new[] { 256, 256, 256, 256, 256 })]
    public async Task Only_a_long_scan_without_a_limit_reads_a_full_page_ahead(long wanted, int[] expected)
    {
        var asked = new List<int>();
        var scan = new ShardScan(new(default, null, 256, default), request =>
        {
            asked.Add(request.MaxEntries);
            byte[] key = [(byte)(request.After is { } after ? after.Span[0] + 1 : 0)];
            return Task.FromResult(new ScanReply([new(key, default, new(1), new(1), 1)], true, null));
        });
        for (var i = 0; i < 5; i++)
        {
            Assert.True(await scan.MoveNextAsync(wanted, default));
            Assert.Equal(i, scan.Current.Key.Span[0]);
        }

        Assert.Equal(expected, asked);
    }
}
