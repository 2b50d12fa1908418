using MultiDc.Backup;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Grains;
using MultiDc.Host.Tests.Loading;
using MultiDc.Testing.Links;

namespace MultiDc.Host.Tests.Backups;

/// <summary>The folder has only a backup of the system "staging", and the target is the system "prod".</summary>
public sealed class ForeignRestoreTests : IAsyncLifetime, IDisposable
{
    private const string BothSystems = "is of the system 'staging', and the target is the system 'prod'";

    private static readonly DatacenterId Local = new("dc1");

    private readonly BusySystem production = new(TimeProvider.System);
    private readonly FakeLink link = new(Local, static (_, _) => null) { System = new("prod", [Local], [Local]) };
    private readonly InterceptedClient client;
    private readonly BackupRun run;

    public ForeignRestoreTests()
    {
        var links = new FakeLinks(Local, Local) { LinkTo = _ => link };
        client = InterceptedClient.Around(production);
        client.OnCall = name => name == "get_Links" ? links : null;
        run = new(client.Proxy);
    }

    private IEnumerable<string> Keys => production.StateOf("orders").Keys;

    public async Task InitializeAsync()
    {
        var staging = new BusySystem(TimeProvider.System);
        await staging.CreateKeyspaceAsync("orders", 1);
        staging.Put("orders", "order/test", "data");
        await new BackupRepository(run.Path) { AssumedClusterId = "staging" }.CreateAsync(staging);
        await production.CreateKeyspaceAsync("orders", 1);
        production.Put("orders", "order/1", "real");
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => run.Dispose();

    [Theory]
    [InlineData("--overwrite", "order/test")]
    [InlineData("--missing-only", "order/1 order/test")]
    [InlineData("--missing-only --dry-run", "order/1")]
    public async Task Without_the_setting_the_restore_runs_and_names_both_systems(string options, string keys)
    {
        Assert.Contains(BothSystems, await run.DoAsync("restore", options.Split(' ')), StringComparison.Ordinal);
        Assert.Equal(keys.Split(' '), Keys);
    }

    [Theory]
    [InlineData("--overwrite", BothSystems)]
    [InlineData("--missing-only", BothSystems)]
    [InlineData("--only-rights", BothSystems)]
    [InlineData("--overwrite --from-system prod", "but --from-system is 'prod'")]
    public async Task With_the_setting_live_data_stays_unless_the_source_is_named(string options, string reason)
    {
        RefuseForeignRestores();

        var (exitCode, _, error) = await run.RunAsync("restore", options.Split(' '));

        Assert.Equal(["order/1"], Keys);
        Assert.Equal(2, exitCode);
        Assert.Contains(reason, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--overwrite --from-system staging", "order/test")]
    [InlineData("--missing-only --dry-run", "order/1")]
    [InlineData("--overwrite --as copy", "order/1")]
    public async Task The_setting_allows_a_named_source_a_dry_run_and_a_new_keyspace(string options, string keys)
    {
        RefuseForeignRestores();

        Assert.Contains(BothSystems, await run.DoAsync("restore", options.Split(' ')), StringComparison.Ordinal);
        Assert.Equal(keys.Split(' '), Keys);
    }

    [Fact]
    public async Task A_program_is_refused_too_until_the_keyspace_is_empty()
    {
        RefuseForeignRestores();
        var backups = new BackupRepository(run.Path);
        var options = new RestoreOptions { BackupId = run.Newest.Id, Overwrite = true };

        var refusal = await Assert.ThrowsAsync<BackupException>(() => backups.RestoreAsync(client.Proxy, options));
        Assert.Contains(nameof(RestoreOptions.FromSystem), refusal.Message, StringComparison.Ordinal);

        production.Put("orders", "order/1", null);
        await backups.RestoreAsync(client.Proxy, options);
        Assert.Equal(["order/test"], Keys);
    }

    private void RefuseForeignRestores() => link.System = link.System! with { RefusesForeignRestores = true };
}
