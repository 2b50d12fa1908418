using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Format 1 of chains. The file has an object in each line: its name, and its bytes in Base64. Its key is 32 zeros.</summary>
[Trait("Check", "true")]
public sealed class GoldenChainTests
{
    [Fact]
    public async Task It_is_read_and_its_segments_are_still_written_so()
    {
        var bench = new ChainBench();
        foreach (var line in File.ReadLines(Repository.PathOf("tests", "MultiDc.Backup.Tests", "Buckets", "chain-1.txt")))
        {
            await bench.PutAsync(line.Split(' ')[0], Convert.FromBase64String(line.Split(' ')[1]), default);
        }

        var chosen =
            Assert.Single((await ChainCatalog.ChooseAsync(bench.Bucket, new(), new(null, null, TimeProvider.System), default)).Points);
        var (backup, point, keys) = await ChainBench.FetchAsync(bench.Bucket, chosen);
        Assert.Equal("[a, 1] [d, finish]", string.Join(' ', keys));
        Assert.Equal([4, 60], backup.Leases.Values.Select(end => (end - point.To).TotalSeconds).Order());
        Assert.Equal(("clerk", ChainName.OriginOf("tests", backup.Settings)), (Assert.Single(point.Roles!).User, chosen.Chain.Name.Origin));
        await foreach (var (link, segment) in bench.Bucket.WalkBackAsync(Assert.Single(await bench.ListAsync()), chosen.Segment, default))
        {
            Assert.Equal(link.Sha256, Segment.HashOf(segment.Encode()));
        }
    }
}
