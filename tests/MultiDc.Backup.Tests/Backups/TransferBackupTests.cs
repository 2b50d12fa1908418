using System.Globalization;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Testing.Cluster;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>Real datacenters that are backed up while money moves between shards. All accounts together always have nothing.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class TransferBackupTests
{
    private const int Accounts = 200;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private int transfers;

    [Fact]
    public async Task Every_backup_has_whole_transfers_and_a_user_who_may_only_read_gets_one_only_in_quiet()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 4, UseTls = true });
        Assert.IsType<Applied>(await cluster.Client.AlterKeyspaceAsync("default", new() { TurnsTransactionsOn = true }));
        var user = await cluster.AddUserAsync("reader", "default", "", AccessRight.Read);
        await using var restricted = await MultiDcConnection.ConnectAsync(cluster.SettingsFor("dc1", user));
        using var reader = new TestBackups(restricted);
        using var backups = new TestBackups(cluster.Client);
        using var stop = new CancellationTokenSource();
        var moving = Task.WhenAll(Enumerable.Range(1, 8).Select(seed => Task.Run(() => TransferAsync(cluster.Client, seed, stop.Token))));
        try
        {
            for (var i = 0; i < 12; i++)
            {
                var before = Volatile.Read(ref transfers);
                await cluster.WaitAsync(
                    "more transfers", () => Task.FromResult(Volatile.Read(ref transfers)), count => count > before + 20,
                    static count => $"{count} transfers");
                await backups.CreateAsync(new() { RequestTimeout = Patience });
                Assert.Equal((0, true), (BalancesOf(backups).Sum(), backups.Newest.IsExact));
            }

            // On a slow machine the transfers can leave a gap, and then the reader gets a backup too.
            var refusal = await cluster.WaitAsync(
                "the reader's refusal", () => TryCreateAsync(reader, null), static failure => failure is not null, static _ => "a backup");
            Assert.Contains("needs the 'write' permission on all of keyspace 'default'", refusal!.Message, StringComparison.Ordinal);
        }
        finally
        {
            await stop.CancelAsync();
            await moving;
        }

        await backups.RestoreAsync(new() { NewName = "copy", RequestTimeout = Patience });
        var restored = await cluster.Client.ScanAsync("copy", "", Patience).Select(static entry => NumberOf(entry.Value)).ToArrayAsync();
        Assert.Equal(BalancesOf(backups), restored);
        Assert.Contains(restored, static balance => balance != 0);
        Assert.True((await cluster.Client.ListKeyspacesAsync())!.Single(static one => one.Name == "copy").HasTransactions);

        // The last transfers may still be finishing.
        await cluster.WaitAsync(
            "the reader's backup", () => TryCreateAsync(reader, ["default"]), static failure => failure is null,
            static failure => $"{failure?.Message}");
        Assert.Equal((0, true), (BalancesOf(reader).Sum(), reader.Newest.IsExact));
    }

    private static Task<Exception?> TryCreateAsync(TestBackups backups, string[]? keyspaces) =>
        Record.ExceptionAsync(() => backups.CreateAsync(new() { Keyspaces = keyspaces, RequestTimeout = Patience }));

    private static long NumberOf(ReadOnlyMemory<byte> value) => long.Parse(value.Span, CultureInfo.InvariantCulture);

    private static long[] BalancesOf(TestBackups backups) =>
    [
        .. backups.Newest.Keyspaces.Single().Parts.SelectMany(part => backups.Folder.Read(part))
            .Select(static one => NumberOf(one.Value!.Value)),
    ];

    private async Task TransferAsync(IMultiDcClient client, int seed, CancellationToken stop)
    {
        var random = new Random(seed);
        while (!stop.IsCancellationRequested)
        {
            var amount = random.Next(1, 1_000_000);
            var transfer = BatchOperation.Of([], [Do.Add($"{random.Next(Accounts)}", -amount), Do.Add($"{random.Next(Accounts)}", amount)]);
            if (await client.WriteAsync("default", transfer, Patience, CancellationToken.None) is Applied)
            {
                Interlocked.Increment(ref transfers);
            }
        }
    }
}
