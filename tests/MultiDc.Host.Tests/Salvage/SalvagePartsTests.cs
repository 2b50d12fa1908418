using CsCheck;
using MultiDc.Backup;
using MultiDc.Host.Salvage;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Salvage;

/// <summary>The choice among copies, and the file between <c>store salvage</c> and <c>backup assemble</c>.</summary>
public sealed class SalvagePartsTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public void A_later_term_beats_a_longer_log_and_a_witness_beats_nothing()
    {
        var plan = PlanOf(
            new("k/0@a", SalvagedKind.Copy, 1, 90), new("k/0@b", SalvagedKind.Copy, 2, 50), new("k/0@b#2", SalvagedKind.Copy, 2, 49),
            new("k/0@c", SalvagedKind.Witness, 3, 99), new("k/0@d", SalvagedKind.Nothing, 3, 99));

        Assert.Equal("k/0@b", plan.Keyspaces.Single().Shards.Single().Copy!.Replica.Name);
        Assert.Empty(plan.Gaps);
    }

    [Fact]
    public void A_doubtful_copy_is_a_gap_unless_a_good_one_is_as_new()
    {
        var doubtful = new SalvagedReplica("k/0@a", SalvagedKind.Copy, 1, 5) { Doubt = "it was still being filled" };

        Assert.StartsWith("shard k/0 may lack many writes", PlanOf(doubtful).Gaps.Single(), StringComparison.Ordinal);
        Assert.Empty(PlanOf(doubtful, new("k/0@b", SalvagedKind.Copy, 1, 5)).Gaps);
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_file_has_the_bytes_of_the_golden_one()
    {
        var golden = Repository.PathOf("tests", "MultiDc.Host.Tests", "Salvage", "Golden", "1.salvage");
        var written = File.ReadAllBytes(Write([new("key"u8.ToArray(), "value"u8.ToArray(), 7, 3)]));
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllBytes(golden, written);
        }

        Assert.Equal(File.ReadAllBytes(golden), written);
    }

    [Fact]
    public void Entries_of_any_size_come_back_and_any_change_of_the_file_is_noticed() =>
        Gen.Select(Gen.OneOf(Gen.Int[0, 40], Gen.Int[16_300, 16_400], Gen.Int[0, 50_000]).Array[0, 8], Gen.UInt, Gen.Byte[1, 255]).Sample(
            (sizes, where, flip) =>
            {
                BackupEntry[] entries = [.. sizes.Select(static (size, i) => new BackupEntry(new[] { (byte)i }, new byte[size], 1, 0))];
                var path = Write(entries);
                Assert.Equal(sizes, ReadSizes(path));

                var bytes = File.ReadAllBytes(path);
                var at = (int)(where % bytes.Length);
                File.WriteAllBytes(path, bytes[..at]);
                Assert.Throws<BackupDamagedException>(() => ReadSizes(path));
                bytes[at] ^= flip;
                File.WriteAllBytes(path, bytes);
                Assert.Throws<BackupDamagedException>(() => ReadSizes(path));
            });

    private static int[] ReadSizes(string path)
    {
        using var file = SalvageFile.Open(path);
        return [.. file.Read(file.Store.Replicas[0]).Select(static entry => entry.Value!.Value.Length)];
    }

    private static SalvagePlan PlanOf(params SalvagedReplica[] replicas)
    {
        var ring = RingSnapshotJson.Serialize(new(new(1), [], [new("k", 1, [new("a"), new("b"), new("c")])]));
        return new(replicas.ToDictionary(static one => one.Name, one => new SalvagedStore("shop", Guid.Empty, [one]) { Ring = ring }));
    }

    private string Write(BackupEntry[] entries)
    {
        var path = Path.Combine(folder.Path, $"{Guid.NewGuid()}");
        using var writer = new SalvageWriter(path);
        var replica = new SalvagedReplica("k/0@a", SalvagedKind.Copy, 2, 9)
        {
            CommitIndex = 8, VotedFor = 5, Keys = writer.Add(entries), Leases = new Dictionary<ulong, ulong> { [3] = 1000 }, ShardCount = 1,
            FirstKey = [], Ring = [1], Access = [2], Damage = "damage", Doubt = "doubt",
        };
        writer.Complete(new("shop", Guid.Empty, [replica]) { Ring = [3], Access = [4] });
        return path;
    }
}
