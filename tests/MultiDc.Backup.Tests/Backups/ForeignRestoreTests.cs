using MultiDc.Grains;
using MultiDc.Testing.Links;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>The folder has only a backup of the system "staging", and the target is the system "prod".</summary>
public sealed class ForeignRestoreTests : IAsyncLifetime, IDisposable
{
    private const string BothSystems = "is of the system 'staging', and the target is the system 'prod'";

    private static readonly DatacenterId Local = new("dc1");

    private readonly BusySystem production = new(TimeProvider.System);
    private readonly FakeLink link = new(Local, static (_, _) => null) { System = new("prod", [Local], [Local]) };
    private readonly TestBackups backups;

    public ForeignRestoreTests()
    {
        var links = new FakeLinks(Local, Local) { LinkTo = _ => link };
        var client = InterceptedClient.Around(production);
        client.OnCall = name => name == "get_Links" ? links : null;
        backups = new(client.Proxy);
    }

    public enum Kind
    {
        Overwrite,
        OverwriteFromProd,
        OverwriteFromStaging,
        OverwriteCopy,
        MissingOnly,
        DryRun,
        OnlyRights,
    }

    private IEnumerable<string> Keys => production.StateOf("orders").Keys;

    public async Task InitializeAsync()
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("orders", 1);
        staging.Put("orders", "order/test", "data");
        await new BackupRepository(backups.Path) { AssumedClusterId = "staging" }.CreateAsync(staging);
        await production.CreateKeyspaceAsync("orders", 1);
        production.Put("orders", "order/1", "real");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => backups.Dispose();

    [Theory]
    [InlineData(Kind.Overwrite, "order/test")]
    [InlineData(Kind.MissingOnly, "order/1 order/test")]
    [InlineData(Kind.DryRun, "order/1")]
    public async Task With_the_setting_off_the_restore_runs_and_names_both_systems(Kind kind, string keys)
    {
        await RestoreAsync(kind);

        Assert.Contains(BothSystems, backups.Notices, StringComparison.Ordinal);
        Assert.Equal(keys.Split(' '), Keys);
    }

    [Theory]
    [InlineData(Kind.Overwrite, BothSystems)]
    [InlineData(Kind.MissingOnly, BothSystems)]
    [InlineData(Kind.OnlyRights, BothSystems)]
    [InlineData(Kind.OverwriteFromProd, "but FromSystem is 'prod'")]
    public async Task With_the_setting_live_data_stays_unless_the_source_is_named(Kind kind, string reason)
    {
        RefuseForeignRestores();

        var refusal = await FailsAsync(BackupError.InvalidArgument, RestoreAsync(kind));

        Assert.Equal(["order/1"], Keys);
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Kind.OverwriteFromStaging, "order/test")]
    [InlineData(Kind.DryRun, "order/1")]
    [InlineData(Kind.OverwriteCopy, "order/1")]
    public async Task The_setting_allows_a_named_source_a_dry_run_and_a_new_keyspace(Kind kind, string keys)
    {
        RefuseForeignRestores();

        await RestoreAsync(kind);

        Assert.Contains(BothSystems, backups.Notices, StringComparison.Ordinal);
        Assert.Equal(keys.Split(' '), Keys);
    }

    [Fact]
    public async Task A_named_backup_is_refused_too_until_the_keyspace_is_empty()
    {
        RefuseForeignRestores();
        var options = new RestoreOptions { BackupId = backups.Newest.Id, Overwrite = true };

        var refusal = await Assert.ThrowsAsync<BackupException>(() => backups.RestoreAsync(options));
        Assert.Contains(nameof(RestoreOptions.FromSystem), refusal.Message, StringComparison.Ordinal);

        production.Put("orders", "order/1", null);
        await backups.RestoreAsync(options);
        Assert.Equal(["order/test"], Keys);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_advice_to_overwrite_says_if_the_system_must_be_named(bool isRefused)
    {
        link.System = link.System! with { RefusesForeignRestores = isRefused };

        var refusal = await FailsAsync(BackupError.Rejected, backups.RestoreAsync());

        Assert.Equal(isRefused, refusal.Message.Contains("also needs FromSystem staging", StringComparison.Ordinal));
    }

    private Task RestoreAsync(Kind kind) => kind switch
    {
        Kind.Overwrite => backups.RestoreAsync(new() { Overwrite = true }),
        Kind.OverwriteFromProd => backups.RestoreAsync(new() { Overwrite = true, FromSystem = "prod" }),
        Kind.OverwriteFromStaging => backups.RestoreAsync(new() { Overwrite = true, FromSystem = "staging" }),
        Kind.OverwriteCopy => backups.RestoreAsync(new() { Overwrite = true, NewName = "copy" }),
        Kind.MissingOnly => backups.RestoreMissingAsync(),
        Kind.DryRun => backups.RestoreMissingAsync(new([], DryRun: static _ => { })),
        _ => backups.RestoreRightsAsync(),
    };

    private void RefuseForeignRestores() => link.System = link.System! with { RefusesForeignRestores = true };
}
