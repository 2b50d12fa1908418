using MultiDc.Backup.Tests.Backups;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Backups;

/// <summary>Backups of keyspaces with transactions, beside others, in memory.</summary>
public sealed class ExactBackupTests : IDisposable
{
    private static readonly KeyspaceDescriptor Bank = new("bank", 3, default) { HasTransactions = true };
    private readonly BusySystem system = new(TimeProvider.System);
    private readonly BackupRun run;

    public ExactBackupTests() => run = new(system);

    public void Dispose() => run.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Keyspaces_with_transactions_share_one_cut_and_others_are_left_alone(bool isBusy)
    {
        await CreateAsync(Bank, Bank with { Name = "fund" }, new("shop", 2, default));
        system.BeforeRevision = isBusy ? () => system.Put("shop", "key", "late") : static () => { };
        var told = await run.DoAsync("create");

        Assert.Equal(["bank fund"], system.Cuts);
        Assert.Equal(!isBusy, run.Newest.IsExact);
        Assert.Equal(isBusy, told.Contains("bank, fund: all shards are as they were at ", StringComparison.Ordinal));
        Assert.Equal([1, 1, 1], run.Newest.Keyspaces.Select(static one => one.Keys));
    }

    [Fact]
    public async Task Transactions_that_are_turned_on_meanwhile_count()
    {
        await CreateAsync(Bank with { HasTransactions = false });
        await run.DoAsync("create");
        Assert.Empty(system.Cuts);

        var read = 0;
        system.BeforeKey = _ =>
        {
            read++;
            Assert.IsType<Applied>(system.AlterKeyspaceAsync("bank", new() { TurnsTransactionsOn = true }).GetAwaiter().GetResult());
        };
        await run.DoAsync("create");

        Assert.Equal(["bank"], system.Cuts);
        Assert.Equal((1, true), (read, run.Newest.Keyspaces.Single().Settings.HasTransactions));
    }

    [Fact]
    public async Task Without_a_cut_there_is_no_backup_and_the_next_run_goes_on()
    {
        await CreateAsync(Bank);
        system.BeforeCut = () => system.Failures.Enqueue(RejectionReason.Unavailable);
        var (exitCode, _, error) = await run.RunAsync("create");
        Assert.Equal(5, exitCode);
        Assert.Contains("the backup of bank must be a consistent snapshot", error, StringComparison.Ordinal);
        Assert.Empty(run.Folder.List());

        system.BeforeCut = () => system.Put("bank", "later", "2");
        Assert.Contains("were read before", await run.DoAsync("create"), StringComparison.Ordinal);
        Assert.Equal((2, true), (run.Newest.Keys, run.Newest.IsExact));
    }

    [Fact]
    public async Task A_restore_turns_transactions_on_unless_the_keyspace_has_a_policy_of_its_own()
    {
        await CreateAsync(Bank);
        await run.DoAsync("create");
        await system.CreateKeyspaceAsync("empty", 3);
        await system.CreateKeyspaceAsync(new KeyspaceDescriptor("own", 3, default) { MaxValueBytes = 100 });

        await run.DoAsync("restore", "--as", "new");
        await run.DoAsync("restore", "--as", "empty");
        Assert.Contains("alter own --transactions on'", await run.DoAsync("restore", "--as", "own"), StringComparison.Ordinal);
        Assert.Equal(
            ["bank", "empty", "new"],
            (await system.ListKeyspacesAsync())!.Where(static one => one.HasTransactions).Select(static one => one.Name));
    }

    private async Task CreateAsync(params KeyspaceDescriptor[] keyspaces)
    {
        foreach (var keyspace in keyspaces)
        {
            Assert.IsType<Applied>(await system.CreateKeyspaceAsync(keyspace));
            system.Put(keyspace.Name, "key", "1");
        }
    }
}
