using MultiDc.Client;
using MultiDc.Host.Tests.Commands;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Setup;

public sealed class SetupCluster : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new() { ShardCount = 2 });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

/// <summary><c>app create</c>, and what restores, splits and <c>doctor</c> make of a keyspace's purpose.</summary>
[Trait("Tier", "cluster")]
public sealed class ApplicationSetupTests(SetupCluster system) : IClassFixture<SetupCluster>, IDisposable
{
    private const string Record = "1:{}";

    private readonly TemporaryFolder folder = new();
    private readonly IMultiDcClient client = system.Cluster.Client;

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task App_create_declares_both_keyspaces_and_can_be_repeated()
    {
        await RunAsync(0, "app", "create", "shop", "--folder", folder.Path);
        var file = folder.File("apps/shop/dc1/multidc.json");
        await File.AppendAllTextAsync(file, "// edited");
        var second = await RunAsync(0, "app", "create", "shop", "--folder", folder.Path);

        Assert.Contains(file, second);
        Assert.EndsWith("// edited", await File.ReadAllTextAsync(file));
        Assert.Equal(
            [(KeyspacePurpose.Application, true, SurvivalGoal.Datacenter), (KeyspacePurpose.Membership, true, SurvivalGoal.Datacenter)],
            (await KeyspacesAsync("shop")).Select(static one => (one.Purpose!.Value, one.HasTransactions, one.Survives!.Value)));
        Assert.All(await KeyspacesAsync("shop"), static one => Assert.True(one.HasFollowerCommits));
        await RunAsync(0, "grains", "off", "shop");
        await RunAsync(0, "get", "shop/global/{shop}/settings", "-k", "shop");
        Assert.Contains("names other keyspaces", await RunAsync(73, "app", "create", "shop", "-k", "other", "--folder", folder.Path));
    }

    [Fact]
    public async Task App_create_gives_reminders_a_keyspace_of_their_own_unless_some_would_be_left_behind()
    {
        string[] separate = ["app", "create", "bell", "--reminder-keyspace", "bell-reminders", "--folder", folder.Path];
        await RunAsync(0, separate);
        await PutAsync("bell-reminders", "bell/reminders/0000ABCD/{cart/ann}/expire");
        await RunAsync(0, separate);

        var created = (await client.GetRingAsync())!.Keyspaces.Single(static one => one.Name == "bell-reminders");
        Assert.True(created is { ShardCount: 4, Purpose: KeyspacePurpose.Application, HasTransactions: true });
        Assert.Contains("\"ReminderKeyspace\": \"bell-reminders\"", await File.ReadAllTextAsync(folder.File("apps/bell/dc1/multidc.json")));
        Assert.Contains("--reminder-keyspace bell-reminders", await RunAsync(3, "app", "create", "bell", "--folder", folder.File("other")));

        await PutAsync("bell", "bell/reminders/0000ABCD/{cart/ann}/expire");
        Assert.Contains("already has reminders in keyspace 'bell'", await RunAsync(3, separate));
    }

    [Fact]
    public async Task The_keyspaces_must_survive_a_datacenter_even_before_all_silos_have_joined_the_ring()
    {
        var ring = (await client.GetRingAsync())!;

        var keyspaces = ApplicationLayout.Of("early", null, null).DescribeKeyspaces(new(ring.Version, [ring.Members[0]], []), client);

        Assert.Equal([SurvivalGoal.Datacenter, SurvivalGoal.Datacenter], keyspaces.Select(static one => one.Survives));
    }

    [Fact]
    public async Task App_create_does_not_leave_existing_data_behind()
    {
        await PutAsync("default", "mart/reminders/0000ABCD/{cart/ann}/expire");

        Assert.Contains("add --keyspace default", await RunAsync(3, "app", "create", "mart", "--folder", folder.Path));
        Assert.Empty(await KeyspacesAsync("mart"));
        Assert.Empty(Directory.GetFileSystemEntries(folder.Path));

        await RunAsync(0, "app", "create", "mart", "--keyspace", "default", "--folder", folder.Path);
        Assert.Equal("mart-cluster", Assert.Single(await KeyspacesAsync("mart")).Name);
        Assert.False(Assert.Single(await KeyspacesAsync("default")).HasTransactions);
    }

    [Fact]
    public async Task A_restore_leaves_membership_out_in_any_keyspace()
    {
        const string Table = "bank/clusters/{bank-eu}/table";
        await RunAsync(0, "keyspace", "create", "declared", "--shards", "1", "--purpose", "membership");
        await RunAsync(0, "keyspace", "create", "plain", "--shards", "1");
        await PutAsync("declared", Table);
        await PutAsync("plain", Table);
        await RunAsync(0, "backup", "create", folder.Path, "-k", "declared", "-k", "plain");
        await PutAsync("declared", Table, "1:{\"newer\":true}");

        Assert.Contains("no keys are restored", await RunAsync(0, "backup", "restore", folder.Path, "-k", "declared", "--as", "copy"));
        await RunAsync(0, "backup", "restore", folder.Path, "-k", "declared", "--overwrite");
        await RunAsync(0, "backup", "restore", folder.Path, "-k", "plain", "--as", "old");

        Assert.Equal(KeyspacePurpose.Membership, Assert.Single(await KeyspacesAsync("copy")).Purpose);
        await RunAsync(1, "get", Table, "-k", "copy");
        Assert.Contains("newer", await RunAsync(0, "get", Table, "-k", "declared"));
        await RunAsync(1, "get", Table, "-k", "old");
    }

    [Theory]
    [InlineData("consul", "kept", 3)]
    [InlineData("application", "service/state/{cart/ann}/cart", 0)]
    public async Task A_split_follows_the_purpose_and_not_the_keys(string purpose, string key, int exitCode)
    {
        var name = $"split-{purpose}";
        await RunAsync(0, "keyspace", "create", name, "--shards", "1", "--purpose", purpose);
        await PutAsync(name, key);

        var output = await RunAsync(exitCode, "keyspace", "split", name, "--shards", "2", "--from-one", "--yes");

        Assert.Equal(exitCode != 0, output.Contains("used by the Consul API"));
    }

    [Fact]
    public async Task Doctor_finds_an_application_behind_many_other_keys()
    {
        await RunAsync(0, "keyspace", "create", "mixed", "--shards", "2", "--purpose", "membership");
        await Task.WhenAll(Enumerable.Range(0, 250).Select(number => PutAsync("mixed", $"a/{number}")));
        await PutAsync("mixed", "post/clusters/{post-eu}/table");
        await PutAsync("mixed", "post/state/{order/1}/state");

        var output = await RunAsync(8, "doctor", "--production");

        Assert.Contains("warning: Application post has state in keyspace mixed", output);
        Assert.Contains("warning: No silo writes backups", output);
    }

    private async Task PutAsync(string keyspace, string key, string value = Record) =>
        await client.Keyspace(keyspace).WithTimeout(TimeSpan.FromMinutes(2)).PutAsync(key, System.Text.Encoding.UTF8.GetBytes(value));

    private async Task<KeyspaceDescriptor[]> KeyspacesAsync(string prefix) =>
        [.. (await client.GetRingAsync())!.Keyspaces.Where(one => one.Name.StartsWith(prefix, StringComparison.Ordinal))];

    private async Task<string> RunAsync(int expected, params string[] arguments)
    {
        var command = new CommandRun(new()) { OtherClient = client, Links = client.Links };
        var (exitCode, output, error) = await command.RunAsync([.. arguments, "--gateway", "dc1=127.0.0.1:1", "--timeout", "120"]);
        Assert.True(exitCode == expected, $"'{string.Join(' ', arguments)}' exited with code {exitCode}: {output}{error}");
        return output + error;
    }
}
