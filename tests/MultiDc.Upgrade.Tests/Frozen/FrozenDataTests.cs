using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace MultiDc.Upgrade.Tests.Frozen;

/// <summary>Today's build on the stores and backups that each release has written. tests/README.md describes the sets.</summary>
public sealed partial class FrozenDataTests
{
    private static readonly string Sets = Repository.PathOf("tests", "MultiDc.Upgrade.Tests", "Frozen");
    private static readonly string[] Releases =
        [.. new DirectoryInfo(Sets).GetDirectories().Select(static set => set.Name).OrderBy(Version.Parse)];

    // A failed test leaves the stores and logs for examination.
    private readonly string folder = Directory.CreateTempSubdirectory("multidc-frozen-").FullName;

    public static TheoryData<string> EarlierReleases => [.. Releases.SkipLast(1)];

    public static TheoryData<string> Bootstraps => [.. Releases.Where(static release => File.Exists(ArchiveOf(release, "bootstrap")))];

    [Fact]
    public Task The_data_of_the_latest_release_opens_whole_accepts_writes_and_survives_a_restart() => CheckSetAsync(Releases[^1]);

    [Theory]
    [Trait("Group", "compatibility")]
    [MemberData(nameof(EarlierReleases))]
    public Task The_data_of_an_earlier_release_opens_whole_accepts_writes_and_survives_a_restart(string release) => CheckSetAsync(release);

    /// <summary>The ring keeps listing the silo of west with its old protocol, which 0.1.0 did not record.</summary>
    [Theory]
    [Trait("Group", "compatibility")]
    [InlineData("0.1.0")]
    [InlineData("0.5.0")]
    public async Task A_datacenter_that_was_lost_before_the_upgrade_holds_nothing_back(string release)
    {
        using var system = await FrozenSystem.UnpackAsync(ArchiveOf(release, "system"), folder);
        await system.StartAsync("east", "north");
        await RequireKeysAsync(system, Read("keys"));
        await WriteRestartAndReadAsync(system, Read("facts"), "east", "north");
        Delete(system);
    }

    [Theory]
    [Trait("Group", "compatibility")]
    [MemberData(nameof(Bootstraps))]
    public async Task An_interrupted_bootstrap_is_completed(string release)
    {
        using var system = await FrozenSystem.UnpackAsync(ArchiveOf(release, "bootstrap"), folder);
        await system.StartAsync(FrozenSystem.Datacenters);
        await system.RunAsync("status", "--wait", "safe");
        await WriteRestartAndReadAsync(system, [], FrozenSystem.Datacenters);
        Delete(system);
    }

    private static string ArchiveOf(string release, string name) => Path.Combine(Sets, release, $"{name}.tar.gz");

    private async Task CheckSetAsync(string release)
    {
        using var system = await FrozenSystem.UnpackAsync(ArchiveOf(release, "system"), folder);
        await system.StartAsync(FrozenSystem.Datacenters);
        await RequireKeysAsync(system, Read("keys"));
        await system.RunAsync("status", "--wait", "safe");
        RequireObjects(Read("keyspaces.json"), await system.RunAsync("keyspace", "list", "--json"));
        RequireObjects(Read("roles.json"), await system.RunAsync("access", "list", "--json"));
        if (Read("dropped.keys") is [_, ..] dropped)
        {
            await system.RunAsync("keyspace", "restore", "dropped");
            await system.RunAsync("status", "--wait", "safe");
            await RequireKeysAsync(system, dropped);
        }

        await WriteRestartAndReadAsync(system, Read("facts"), FrozenSystem.Datacenters);
        await system.RunAsync("status", "--wait", "safe");
        Assert.Equal(["yes"], await system.RunAsync("get", "late", "--datacenter", "west", "--level", "local"));
        system.Kill();
        await system.RunOfflineAsync("store", "verify", "east/store");
        await system.RunOfflineAsync("store", "verify", "west/store");

        foreach (var backup in Directory.GetDirectories(PathOf("backups")))
        {
            await RequireRestoredAsync(backup);
        }

        Delete(system);
    }

    /// <summary>Reads the frozen facts, stores new ones beside them, kills and restarts the silos, and reads everything again.</summary>
    private async Task WriteRestartAndReadAsync(FrozenSystem system, string[] frozen, params string[] datacenters)
    {
        system.ConsulToken = Read("token").SingleOrDefault() ?? (await system.RunAsync("access", "token", "create", "admin")).Single();
        RequireLines(frozen, await system.ReadFactsAsync(frozen));
        string[] facts = [.. frozen, .. await system.StoreFactsAsync("today")];
        var keys = await system.ListKeysAsync(KeyspacesOf(Read("keys")).Union(["default", "shop", "consul"]));

        system.Kill();
        await system.StartAsync(datacenters);
        await RequireKeysAsync(system, keys);
        RequireLines(facts, await system.ReadFactsAsync(facts));
    }

    private async Task RequireRestoredAsync(string backup)
    {
        using var target = FrozenSystem.CreateEmpty($"{backup}-restored");
        await target.StartAsync("east");
        string[] key = Path.GetFileName(backup) == "chain" ? ["--key-file", PathOf("backup.key")] : [];
        await target.RunAsync(["backup", "restore", backup, .. key]);
        var expected = await File.ReadAllLinesAsync($"{backup}.keys");
        Assert.NotEmpty(expected);
        var restored = await target.ListKeysAsync(KeyspacesOf(expected));
        RequireLines(Restorable([.. expected.Where(static line => !OfProcess().IsMatch(line))]), Restorable(restored));
        if (Read($"{backup}.facts") is [_, ..] registers)
        {
            RequireLines(registers, await target.ReadFactsAsync(registers));
        }

        // A restore gives new revisions. It leaves out the keys whose time to live has passed, which depends on today's date.
        static string[] Restorable(string[] keys) =>
        [
            .. keys.Select(static line => line.Split('\t')).Where(static columns => columns[3] == "stays").Select(Describe),
        ];

        // A Consul key comes back without the session that held it, so only its length stays the same.
        static string Describe(string[] columns) => columns[0] == "consul" && columns[1].StartsWith("kv/locks/", StringComparison.Ordinal)
            ? $"{columns[0]}\t{columns[1]}\t{columns[2].Split(' ')[0]}"
            : string.Join('\t', columns[..3]);
    }

    // No restore brings back membership, claims, the records of running silos, or Consul's sessions and locks.
    [GeneratedRegex(@"^consul\t(lock|session)/|^[^\t]+\t[^/\t]+/(clusters|owners|ticks|directory|global/[^/]+/(status|settings))[/\t]")]
    private static partial Regex OfProcess();

    private static async Task RequireKeysAsync(FrozenSystem system, string[] expected)
    {
        Assert.NotEmpty(expected);
        RequireLines(expected, await system.ListKeysAsync(KeyspacesOf(expected)));
    }

    private static IEnumerable<string> KeyspacesOf(string[] keys) => keys.Select(static line => line.Split('\t')[0]).Distinct();

    private static void RequireLines(string[] expected, string[] found)
    {
        var missing = expected.Except(found).Select(static line => $"missing: {line}");
        var unexpected = found.Except(expected).Select(static line => $"unexpected: {line}");
        var differences = string.Join('\n', missing.Concat(unexpected));
        Assert.True(differences.Length == 0, $"violation: the stored data has changed:\n{differences}");
    }

    /// <summary>Compares lines of JSON. Today's may have more properties.</summary>
    private static void RequireObjects(string[] expected, string[] found)
    {
        var objects = found.Select(static line => JsonNode.Parse(line)!).ToArray();
        Assert.All(expected, line => Assert.Contains(objects, candidate =>
            JsonNode.Parse(line)!.AsObject().All(property => JsonNode.DeepEquals(property.Value, candidate[property.Key]))));
    }

    /// <summary>The lines of a file of the set. It has no file for what its release could not store.</summary>
    private string[] Read(string name) => File.Exists(PathOf(name)) ? File.ReadAllLines(PathOf(name)) : [];

    private string PathOf(string name) => Path.Combine(folder, name);

    private void Delete(FrozenSystem system)
    {
        system.Kill();
        Directory.Delete(folder, recursive: true);
    }
}
