using System.Text;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.Ring;

namespace MultiDc.Backup.Tests.Buckets;

/// <summary>Backups of 0.6.0 and earlier may not be of one moment. Their restore warns if they have streams.</summary>
public sealed class StreamPointTests
{
    private const string Warning = "Consumers can skip events";

    private static readonly string State = KeyInShard(0, "shop/state/");
    private static readonly string Cursor = KeyInShard(1, "shop/streams/heads/");

    [Theory]
    [InlineData(2, false, "busy", true)]
    [InlineData(2, false, "quiet", false)]
    [InlineData(2, false, "without streams", false)]
    [InlineData(2, false, "beside registers", false)]
    [InlineData(1, false, "busy", false)]
    [InlineData(2, true, "busy", false)]
    [InlineData(2, true, "staggered", true)]
    [InlineData(2, true, "salvaged", true)]
    public async Task A_restore_warns_of_streams_whose_shards_are_not_of_one_moment(int shards, bool transactions, string kind, bool warns)
    {
        using var system = new InMemoryMultiDc(shardCount: shards, transactions: transactions);
        using var backups = new TestBackups(system.Client);
        await system.Client.Keyspace("default").PutAsync(kind == "without streams" ? State : Cursor, "1:{}");
        await backups.CreateAsync();
        var quiet = backups.Newest;
        var manifest = quiet with
        {
            Id = $"{quiet.Id}-2",
            IsExact = kind == "quiet",
            From = kind == "salvaged" ? DateTimeOffset.UnixEpoch : quiet.From,
            Keyspaces = [quiet.Keyspaces[0] with { IsStaggered = kind == "staggered", IsOneMoment = kind == "beside registers" }],
        };
        using (backups.Folder.Open())
        {
            manifest.Write(backups.Folder);
        }

        await backups.RestoreAsync(new() { BackupId = manifest.Id, Keyspaces = ["default"], Overwrite = true });

        Assert.Equal(warns, backups.Notices.Contains(Warning, StringComparison.Ordinal));
    }

    private static string KeyInShard(int shard, string prefix) => Enumerable.Range(0, 100).Select(number => $"{prefix}{{{number}}}/1")
        .First(key => new KeyspaceDescriptor("default", 2, []).ShardOf(Encoding.UTF8.GetBytes(key)).Number == shard);
}
