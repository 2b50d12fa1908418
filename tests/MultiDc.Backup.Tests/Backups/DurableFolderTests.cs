namespace MultiDc.Backup.Tests.Backups;

/// <summary>What a backup does with the answers of macOS, where only F_FULLFSYNC reaches the disk.</summary>
public sealed class DurableFolderTests
{
    private const int DiskError = 5;
    private const int NotSupported = 45;

    [Theory]
    [InlineData(0, 0, 0, null)]
    [InlineData(NotSupported, 0, 1, null)]
    [InlineData(NotSupported, DiskError, 1, "fsync of backups failed")]
    [InlineData(DiskError, 0, 0, "F_FULLFSYNC of backups failed")]
    public void Fsync_is_called_only_where_a_full_sync_does_not_exist(int ofFullSync, int ofSync, int syncs, string? failure)
    {
        var called = 0;
        var thrown = Record.Exception(() => DurableFolder.Sync("backups", () => ofFullSync, () =>
        {
            called++;
            return ofSync;
        }));
        Assert.Equal((syncs, failure), (called, thrown?.Message.Split(':')[0]));
    }
}
