using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MultiDc.Access;
using MultiDc.Backup;
using MultiDc.CommandLine;
using MultiDc.Raft;
using MultiDc.Storage;

namespace MultiDc.Host.Tests.Salvage;

/// <summary>
/// Export, salvage and assembly of frozen stores of killed silos. East has all writes, west lacks the key "late", and north is a witness.
/// They hold key-1 to key-200 except key-7, a counter, and the keyspace "orders". The second set also has a key with a time to live of an
/// hour, a dropped keyspace and a role.
/// </summary>
public sealed partial class SalvageTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    private BackupFolder Backups => new(PathOf("backup"));

    private BackupManifest Newest => BackupManifest.Read(Backups, Backups.List()[^1]);

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    public async Task The_export_of_a_killed_silo_has_the_keys_that_are_only_in_its_log(string release)
    {
        Unpack(release);
        var lines = Lines(await DoAsync("store", "export", PathOf("east"), "--state"));
        var keys = lines.Where(static line => Text(line, "type") == "key").ToLookup(static line => Text(line, "key"));

        Assert.Equal(199, keys.Count(static key => key.Key.StartsWith("key-", StringComparison.Ordinal)));
        Assert.Equal(("5", "yes"), (Text(keys["counter"].Single(), "value"), Text(keys["late"].Single(), "value")));
    }

    [Theory]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    public async Task The_newest_copy_of_each_shard_is_taken_and_no_store_changes(string release)
    {
        Unpack(release);
        var before = Contents();
        var report = Lines(await DoAsync(["backup", "assemble", Backups.Path, .. await SalvageAsync("west", "north", "east"), "--json"]));

        Assert.Equal(before, Contents());
        await DoAsync("backup", "verify", Backups.Path);
        var keys = KeysOf("default");
        Assert.Equal(
            Enumerable.Range(1, 200).Where(static i => i != 7).Select(static i => $"key-{i}").Order(),
            keys.Keys.Where(static key => key.StartsWith("key-", StringComparison.Ordinal)).Order());
        Assert.Equal(("5", "yes"), (keys["counter"], keys["late"]));
        Assert.Equal(new Dictionary<string, string> { ["apple"] = "1", ["pear"] = "2" }, KeysOf("orders"));
        Assert.Equal(1000, Newest.Keyspaces.Single(static one => one.Settings.Name == "orders").Settings.MaxValueBytes);

        var logs = Lines(await DoAsync("store", "info", PathOf("east"), "--json"))[1..]
            .ToDictionary(static line => Text(line, "replica").Split('@')[0], static line => line.GetProperty("lastIndex").GetUInt64());
        Assert.Equal(["default/0", "default/1", "orders/0", "orders/1"], report[..^1].Select(static line => Text(line, "shard")));
        Assert.All(report[..^1], line => Assert.Equal(logs[Text(line, "shard")], line.GetProperty("lastIndex").GetUInt64()));
        Assert.All(Newest.Keyspaces, keyspace => Assert.All(keyspace.Revisions.Shards, shard =>
            Assert.Equal(logs[$"{keyspace.Settings.Name}/{shard}"], keyspace.Revisions.RevisionOf(shard)!.Value.Value)));
    }

    [Fact]
    public async Task Rights_and_times_to_live_come_along_and_a_witness_tells_what_is_missing()
    {
        Unpack("0.2.0");
        var report = await DoAsync(["backup", "assemble", Backups.Path, .. await SalvageAsync("north", "west")]);

        Assert.DoesNotContain("late", KeysOf("default").Keys);
        Assert.Matches(@"shard default/\d lacks entries: the witness default/\d@north knows them up to \d+", report);
        Assert.Contains("keyspace old was dropped, and is left out", report, StringComparison.Ordinal);
        Assert.Equal(report, await File.ReadAllTextAsync(Path.Combine(Backups.Path, "backups", $"{Newest.Id}.txt")));
        Assert.Equal([new AccessRole("ada", "orders", "", AccessRight.Read)], Newest.Access!);
        Assert.InRange((Newest.Keyspaces[0].Leases.Single().Value - Newest.To).TotalSeconds, 3600, 4000);
    }

    [Theory]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    public async Task A_witness_alone_gives_no_backup(string release)
    {
        Unpack(release);
        var (exitCode, _, error) = await RunAsync(["backup", "assemble", Backups.Path, .. await SalvageAsync("north"), "--incomplete"]);

        Assert.Equal(7, exitCode);
        Assert.Contains("keyspace default is LOST", error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Backups.Path));
    }

    [Fact]
    public async Task Stores_with_different_shards_add_up_and_a_shard_without_a_copy_is_7()
    {
        Unpack("0.2.0");
        await ChangeAsync("east", static store => store.EraseAsync(new("orders/0@east")).AsTask());
        await ChangeAsync("west", static store => store.AddRecordAsync("erased/orders/1@west", default).AsTask());
        var files = await SalvageAsync("east", "west");

        var (exitCode, _, error) = await RunAsync("backup", "assemble", Backups.Path, files[0]);
        Assert.Equal(7, exitCode);
        Assert.Contains("shard orders/0 is LOST", error, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Backups.Path));

        Assert.Matches("(?s)orders/1 +LOST.*INCOMPLETE", await DoAsync("backup", "assemble", Backups.Path, files[1], "--incomplete"));
        Assert.Equal(["apple"], KeysOf("orders").Keys);

        await DoAsync(["backup", "assemble", Backups.Path, .. files]);
        Assert.Equal(["apple", "pear"], KeysOf("orders").Keys);
    }

    [Theory]
    [InlineData("0.1.0", 7)]
    [InlineData("0.2.0", 0)]
    public async Task Keys_survive_the_loss_of_the_rings_shard(string release, int exitCode)
    {
        Unpack(release);
        await ChangeAsync("east", static store => store.EraseAsync(new("multidc.ring/0@east")).AsTask());
        var file = (await SalvageAsync("east"))[0];

        Assert.Equal(exitCode, (await RunAsync("backup", "assemble", Backups.Path, file)).ExitCode);
        await DoAsync("backup", "assemble", Backups.Path, file, "--incomplete");
        Assert.Equal("yes", KeysOf("default")["late"]);
        Assert.Equal(["apple", "pear"], KeysOf("orders").Keys);
        var orders = Newest.Keyspaces.Single(static one => one.Settings.Name == "orders").Settings;
        Assert.Equal("m"u8.ToArray(), orders.SplitPoints.Single().ToArray());
    }

    [Fact]
    public async Task An_entry_that_cannot_be_read_ends_its_shard_there_and_is_7()
    {
        Unpack("0.2.0");
        await ChangeAsync("east", static async store =>
        {
            await using var replica = (await store.OpenAsync(new("orders/1@east"), null))!;
            var last = replica.Recovered.Entries[^1].Id;
            await replica.WriteAsync(new() { Entries = [new(new(last.Term, new(last.Index.Value + 1)), EntryKind.Command, new byte[9])] });
        });

        var exported = await RunAsync("store", "export", PathOf("east"), "--state");
        Assert.Equal((7, true), (exported.ExitCode, exported.Out.Contains("\"pear\"", StringComparison.Ordinal)));
        var salvaged = await RunAsync("store", "salvage", PathOf("east"), "--out", PathOf("file"));
        Assert.Equal(7, salvaged.ExitCode);
        Assert.StartsWith("multidc: orders/1@east is salvaged only up to entry", salvaged.Error, StringComparison.Ordinal);
        Assert.Equal(7, (await RunAsync("backup", "assemble", Backups.Path, PathOf("file"))).ExitCode);
        await DoAsync("backup", "assemble", Backups.Path, PathOf("file"), "--incomplete");
        Assert.Equal(["apple", "pear"], KeysOf("orders").Keys);
    }

    [Fact]
    public async Task A_store_whose_log_was_cut_short_is_salvaged_and_is_7()
    {
        Unpack("0.2.0");
        await ChangeAsync("east", static store => store.PutRecordAsync("last", new byte[10]).AsTask());
        await File.WriteAllBytesAsync(NewestLogOf("east"), []);

        Assert.Equal(7, (await RunAsync("store", "verify", PathOf("east"))).ExitCode);
        Assert.Equal(7, (await RunAsync("store", "salvage", PathOf("east"), "--out", PathOf("file"))).ExitCode);
        await DoAsync("backup", "assemble", Backups.Path, PathOf("file"), "--incomplete");
        Assert.Equal("yes", KeysOf("default")["late"]);
    }

    [Fact]
    public async Task A_store_that_no_silo_opens_for_damage_in_its_log_is_salvaged_up_to_there()
    {
        Unpack("0.2.0");
        var log = await File.ReadAllBytesAsync(NewestLogOf("east"));
        log[log.AsSpan().LastIndexOf("late"u8)] ^= 1;
        await File.WriteAllBytesAsync(NewestLogOf("east"), log);
        var before = Contents();

        await Assert.ThrowsAsync<StoreOpenException>(() => ChangeAsync("east", static _ => Task.CompletedTask));
        Assert.Equal(7, (await RunAsync("store", "salvage", PathOf("east"), "--out", PathOf("file"))).ExitCode);
        await DoAsync("backup", "assemble", Backups.Path, PathOf("file"), "--incomplete");
        Assert.Equal(("5", false), (KeysOf("default")["counter"], KeysOf("default").ContainsKey("late")));
        Assert.Equal(before, Contents());
    }

    [Fact]
    public async Task Wrong_arguments_write_nothing()
    {
        Unpack("0.2.0");
        var (east, file, there) = (PathOf("east"), PathOf("file"), folder.File("there", "mine"));
        var before = Contents();

        Assert.Equal(2, (await RunAsync("store", "salvage", "--out", file)).ExitCode);
        Assert.Equal(2, (await RunAsync("store", "salvage", east, "--postgres", $"Host={folder.Path}", "--out", file)).ExitCode);
        Assert.Equal(2, (await RunAsync("store", "salvage", "--postgres", "nonsense", "--out", file)).ExitCode);
        Assert.Equal(2, (await RunAsync("store", "salvage", east, "--out", there)).ExitCode);
        Assert.Equal(2, (await RunAsync("store", "salvage", east, "--out", Path.Combine(east, "file"))).ExitCode);
        Assert.Equal(73, (await RunAsync("store", "salvage", "--postgres", $"Host={folder.Path}", "--out", file)).ExitCode);
        Assert.Equal(73, (await RunAsync("store", "salvage", PathOf("none"), "--out", file)).ExitCode);
        Assert.Equal(73, (await RunAsync("store", "salvage", east, "--out", PathOf("none/file"))).ExitCode);
        Assert.Equal(73, (await RunAsync("backup", "assemble", Backups.Path, east)).ExitCode);
        Assert.Equal(7, (await RunAsync("backup", "assemble", Backups.Path, there)).ExitCode);
        Assert.Equal(before, Contents());
        Assert.Equal([there], Directory.GetFiles(folder.Path));
    }

    [Fact]
    public async Task Stores_of_two_systems_are_not_mixed()
    {
        Unpack("0.2.0");
        await (await RocksDbReplicaStore.OpenAsync(new() { Folder = PathOf("other"), ClusterId = "other" })).DisposeAsync();
        var (exitCode, _, error) = await RunAsync(["backup", "assemble", Backups.Path, .. await SalvageAsync("east", "other")]);

        Assert.Equal(2, exitCode);
        Assert.Contains("different systems", error, StringComparison.Ordinal);
    }

    private static JsonElement[] Lines(string output) =>
        [.. output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonDocument.Parse(line).RootElement)];

    private static string Text(JsonElement line, string name) => line.GetProperty(name).GetString()!;

    private static async Task<string> DoAsync(params string[] arguments)
    {
        var (exitCode, output, error) = await RunAsync(arguments);
        Assert.True(exitCode == 0, error);
        return output;
    }

    private static async Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var surroundings = new Surroundings { In = Stream.Null, Out = output, Error = error, ErrorIsTerminal = false, WorkingFolder = "" };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        return (exitCode, output.ToString(), error.ToString());
    }

    private string PathOf(string name) => Path.Combine(folder.Path, name);

    private string NewestLogOf(string store) =>
        Directory.GetFiles(PathOf(store), "*.log").Where(static log => new FileInfo(log).Length > 0).Max()!;

    private void Unpack(string release)
    {
        using var packed = File.OpenRead(Repository.PathOf("tests", "MultiDc.Host.Tests", "Salvage", "Golden", $"stores-{release}.tar.gz"));
        using var tar = new GZipStream(packed, CompressionMode.Decompress);
        TarFile.ExtractToDirectory(tar, folder.Path, overwriteFiles: false);
    }

    private async Task ChangeAsync(string name, Func<IReplicaStore, Task> change)
    {
        await using var store = await RocksDbReplicaStore.OpenAsync(new() { Folder = PathOf(name), ClusterId = "shop" });
        await change(store);
    }

    private async Task<string[]> SalvageAsync(params string[] stores)
    {
        foreach (var store in stores)
        {
            await DoAsync("store", "salvage", PathOf(store), "--out", PathOf($"{store}.salvage"));
        }

        return [.. stores.Select(store => PathOf($"{store}.salvage"))];
    }

    private string[] Contents() =>
    [
        .. new[] { "east", "west", "north" }.SelectMany(store => Directory.GetFiles(PathOf(store)).Order())
            .Select(static file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
    ];

    private Dictionary<string, string> KeysOf(string keyspace) => Newest.Keyspaces.Single(one => one.Settings.Name == keyspace).Parts
        .SelectMany(part => Backups.Read(part))
        .ToDictionary(static entry => Encoding.UTF8.GetString(entry.Key.Span), static e => Encoding.UTF8.GetString(e.Value!.Value.Span));
}
