using Microsoft.Extensions.Configuration;
using MultiDc.CommandLine;
using MultiDc.Host.Silo;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Setup;

public sealed class InitCommandTests : IDisposable
{
    private static readonly string[] Three = ["east=192.0.2.1", "west=[2001:db8::2]:31000", "north=multidc.north.example"];

    private readonly TemporaryFolder folder = new();
    private readonly CommandRun command = new(new());

    private string Root => folder.File("prod");

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task Each_datacenter_gets_a_secure_configuration_that_works_wherever_its_folder_is_copied()
    {
        await InitAsync("--backup-to", "s3://backups/prod");

        var keys = new HashSet<string>();
        foreach (var datacenter in new[] { "east", "west", "north" })
        {
            var copy = folder.File($"machine-{datacenter}");
            Directory.Move(Path.Combine(Root, datacenter), copy);
            var file = ConfigurationFile.Read(Path.Combine(copy, "appsettings.json"));
            var (options, silo) = SiloConfiguration.Read(new ConfigurationBuilder().AddConfiguration(file).Build());

            Assert.Equal(("prod", datacenter, Path.Combine(copy, "data")), (options.ClusterId, options.Datacenter, options.DataFolder));
            Assert.Equal((Access.AccessMode.Enforce, SiloClustering.Single), (options.Access.Mode, silo.Clustering));
            Assert.Equal(
                ["192.0.2.1:30000", "[2001:db8::2]:31000", "multidc.north.example:30000"],
                options.Datacenters.SelectMany(static one => one.Gateways));
            Assert.Equal(
                ["appsettings.json", "backup.key", "ca.pem", "silo.pem"], Directory.GetFiles(copy).Select(Path.GetFileName).Order());
            keys.Add(options.SiloKey);
        }

        Assert.Equal(64, Assert.Single(keys).Length);
    }

    [Fact]
    public async Task A_repetition_completes_the_folder_after_any_interruption_and_changes_no_file()
    {
        string[] order =
        [
            "init.json", "certs/ca.pem", "certs/ca-key.pem", "certs/east.pem", "certs/west.pem", "certs/north.pem", "certs/admin.pem",
            "certs/silo.key", "east/ca.pem", "east/silo.pem", "east/data/BOOTSTRAP", "east/appsettings.json", "west/ca.pem",
            "west/silo.pem", "west/data/BOOTSTRAP", "west/appsettings.json", "north/ca.pem", "north/silo.pem", "north/data/BOOTSTRAP",
            "north/appsettings.json", "admin.json",
        ];
        await InitAsync();
        Assert.Equal(order.Order(StringComparer.Ordinal), Files().Keys);

        for (var written = order.Length; written > 0; written--)
        {
            InterruptAfter(order[..written]);
            var before = Files();
            if (written < order.Length - 1)
            {
                await File.WriteAllTextAsync(Path.Combine(Root, "first-run.new"), "");
            }

            await InitAsync();

            // A CA whose key was never written has signed nothing, and gets a successor in the same file.
            var after = Files();
            Assert.Equal(order.Length, after.Count);
            Assert.All(before.Keys.Except(written == 2 ? ["certs/ca.pem"] : []), file => Assert.Equal(before[file], after[file]));
            Assert.Contains(after["certs/silo.key"], after["north/appsettings.json"]);
            Assert.Equal(after["certs/ca.pem"], after["east/ca.pem"]);
        }
    }

    [Fact]
    public async Task Other_users_can_open_none_of_its_folders()
    {
        await InitAsync();

        Assert.All(Directory.GetDirectories(Root, "*", SearchOption.AllDirectories).Append(Root), static path => Assert.True(
            OperatingSystem.IsWindows()
            || File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute),
            path));
    }

    [Fact]
    public async Task Secrets_that_were_moved_away_and_used_markers_are_not_created_again()
    {
        await InitAsync();
        File.Delete(Path.Combine(Root, "east", "data", "BOOTSTRAP"));
        Directory.Delete(Path.Combine(Root, "certs"), recursive: true);
        var before = Files();

        await InitAsync();

        Assert.Equal(before, Files());
    }

    [Fact]
    public async Task A_folder_that_was_moved_away_comes_back_without_a_marker_and_with_no_other_CA()
    {
        await InitAsync();
        var first = Files();
        MoveAway("east", "west", "north");
        File.Delete(Path.Combine(Root, "admin.json"));

        await InitAsync();

        Assert.Equal(first.Where(static file => !file.Key.EndsWith("BOOTSTRAP", StringComparison.Ordinal)), Files());

        MoveAway("east", "west", "north", "certs");
        Assert.Equal(73, (await command.RunAsync(["init", Root, .. Three])).ExitCode);
        Assert.Equal(["admin.json", "init.json"], Files().Keys);

        void MoveAway(params string[] names) => Array.ForEach(names, name => Directory.Delete(Path.Combine(Root, name), recursive: true));
    }

    [Fact]
    public async Task A_repeated_command_compares_the_values_of_its_plan_and_names_the_difference()
    {
        await InitAsync("--helm", "multidc:7");
        var plan = Path.Combine(Root, "init.json");
        File.WriteAllText(plan, File.ReadAllText(plan).ReplaceLineEndings("\r\n").Replace("  ", "\t", StringComparison.Ordinal));

        var same = await command.RunAsync(["init", Root, .. Three, "--helm", "multidc:7"]);
        var otherBackups = await command.RunAsync(["init", Root, .. Three, "--backup-to", "s3://backups/prod"]);
        var otherImage = await command.RunAsync(["init", Root, .. Three, "--helm", "multidc:8"]);

        Assert.Equal((0, 73, 73), (same.ExitCode, otherBackups.ExitCode, otherImage.ExitCode));
        Assert.Contains("backupTo is not set instead of \"s3://backups/prod\"", otherBackups.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "contains a system with other settings")]
    [InlineData(false, "is not an empty folder")]
    public async Task An_existing_folder_is_left_alone(bool hasSystem, string message)
    {
        await InitAsync();
        if (!hasSystem)
        {
            File.Delete(Path.Combine(Root, "init.json"));
        }

        var before = Files();
        var (exitCode, _, error) = await command.RunAsync("init", Root, "east=192.0.2.9");

        Assert.Equal((73, $"multidc: {Root} {message}"), (exitCode, error[..(Root.Length + message.Length + 10)]));
        Assert.Equal(before, Files());
    }

    [Theory]
    [InlineData("east", "as in east=10.1.0.5")]
    [InlineData("east=10.1.0.500", "use an IP address or DNS name")]
    [InlineData("east=10.1.5", "use an IP address or DNS name")]
    [InlineData("east=0.0.0.0", "use an IP address or DNS name")]
    [InlineData("east=https://example.com", "use an IP address or DNS name")]
    [InlineData("east=host:99999", "use an IP address or DNS name")]
    [InlineData("east=", "use an IP address or DNS name")]
    [InlineData("admin=10.1.0.5", "choose a datacenter name")]
    [InlineData("a=10.1.0.5 a=10.2.0.5 b=10.3.0.5", "datacenter a is listed twice")]
    [InlineData("a=10.1.0.5 b=10.1.0.5 c=10.3.0.5", "a and b have the same address")]
    [InlineData("a=10.1.0.5 b=10.2.0.5", "two datacenters cannot survive")]
    [InlineData("a=10.1.0.5 --helm example.com:5000/multidc", "an image with its tag")]
    [InlineData("a=10.1.0.5 --helm multidc:1 --zones x,y", "one zone for each")]
    public async Task A_wrong_argument_gets_one_line_and_creates_nothing(string arguments, string remedy)
    {
        var (exitCode, _, error) = await command.RunAsync(["init", Root, .. arguments.Split(' ')]);

        Assert.Equal(2, exitCode);
        Assert.Contains(remedy, Assert.Single(error.Trim().Split('\n')));
        Assert.False(Directory.Exists(Root));
    }

    [Fact]
    public async Task The_record_of_format_1_stays()
    {
        await InitAsync("--backup-to", "s3://backups/prod");

        Assert.Equal(Repository.Read("tests/MultiDc.Host.Tests/Setup/init-1.json"), Files()["init.json"]);
    }

    private async Task InitAsync(params string[] options)
    {
        var (exitCode, _, error) = await command.RunAsync(["init", Root, .. Three, .. options]);
        Assert.Equal((0, ""), (exitCode, error));
    }

    private void InterruptAfter(string[] written)
    {
        foreach (var file in Files().Keys.Except(written))
        {
            File.Delete(Path.Combine(Root, file));
        }

        var deepestFirst = Directory.GetDirectories(Root, "*", SearchOption.AllDirectories).OrderByDescending(static one => one.Length);
        foreach (var empty in deepestFirst.Where(static one => Directory.GetFileSystemEntries(one).Length == 0))
        {
            Directory.Delete(empty);
        }
    }

    private SortedDictionary<string, string> Files() => new(
        Directory.GetFiles(Root, "*", SearchOption.AllDirectories)
            .ToDictionary(file => Path.GetRelativePath(Root, file).Replace('\\', '/'), File.ReadAllText),
        StringComparer.Ordinal);
}
