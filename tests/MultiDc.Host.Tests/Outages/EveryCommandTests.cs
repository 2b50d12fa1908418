using System.CommandLine;
using System.Text.RegularExpressions;
using MultiDc.Client;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Tests.Shell;

namespace MultiDc.Host.Tests.Outages;

/// <summary>While dc3 is down, every command works, or says at once why it needs that datacenter.</summary>
[Trait("Tier", "quick")]
public sealed class EveryCommandTests
{
    private const string Stream = "events:orders:b";
    private const string NotChanged = "no silo of datacenter dc3 answers, so nothing was changed there";
    private const string NotListed = "no silo of datacenter dc3 answers, so its silos are not listed";

    // These start their own system, or use only files.
    private static readonly string[] Offline =
    [
        "playground", "demo", "drill", "init", "run", "store", "certs", "completion", "help",
        "backup list", "backup verify", "backup fetch", "backup key", "backup forget", "backup assemble",
    ];

    // In the order in which they run. A bar separates arguments that contain spaces.
    private static readonly Case[] Cases =
    [
        new("put greeting hello"),
        new("get greeting", Says: "hello"),
        new("cas greeting hi --expect hello"),
        new("add counter 2", Says: "2"),
        new("batch|--then|put {a}x 1|--then|put {a}y 2"),
        new("scan greet", Says: "hi"),
        new("export greet --format jsonl"),
        new("delete greeting"),
        new("watch ticker --limit 1", Says: "tick"),
        new("lock nightly -- true"),
        new("load {rows} --key key --value value"),
        new("bench put --clients 1 --keys 4 --warm-up 0 --seconds 1"),
        new("whoami", Says: "admin"),
        new("status", Says: "not safe"),
        new("doctor", 8, "dc3"),
        new("bootstrap", Says: "the system exists"),
        new("keyspace create consul --shards 1", Says: "its replicas there will catch up"),
        new("services"),
        new("keyspace create flags --registers"),
        new("keyspace rebuild flags", 5, "no answer from dc3: a rebuild needs all its new acceptors"),
        new("keyspace list", Says: "flags"),
        new("keyspace show flags", Says: "dc3"),
        new("keyspace alter default --max-value 100000"),
        new("keyspace alter default --replicas dc1=0", 3, "@dc3 does not run"),
        new("backup create {backup} -k default"),
        new("backup restore {backup} -k default --as copy"),
        new("keyspace split copy --shards 4 --yes", Says: "has 4 shards"),
        new("keyspace drop consul --yes"),
        new("keyspace dropped", Says: "consul"),
        new("keyspace restore consul"),
        new("keyspace drop consul --yes"),
        new("keyspace erase consul --yes"),
        new("grains list mart", Says: "drained"),
        new("grains locate mart cart/ann", Says: "eu"),
        new("grains drain mart us"),
        new("grains open mart asia", 3, "no silo of cluster"),
        new("grains off post"),
        new("grains on mart asia", 3, "no silo of cluster"),
        new("grains states mart", Says: "cart"),
        new("grains states mart cart", Says: "cart/ann"),
        new("grains indexes mart", Says: "leftover"),
        new("grains indexes mart --drop by-owner.1", Says: "dropped"),
        new("grains deadlines mart --overdue", Says: "cart/ann"),
        new("grains deadlines mart cart/ann --cancel pay", Says: "cancelled"),
        new("streams list post", Says: Stream),
        new("streams consumers post", Says: "cart"),
        new("streams parked post", Says: Stream),
        new($"streams park post {Stream} --dry-run"),
        new($"streams retry post {Stream} 7.0 --subscription {StoredStreams.First} --dry-run"),
        new($"streams discard post {Stream} --all --dry-run"),
        new($"streams unsubscribe post {Stream} --absent --dry-run"),
        new($"streams delete post {Stream} --dry-run"),
        new("access grant app read default"),
        new("app create shop --folder {folder}", Says: "shop is ready"),
        new("access list", Says: "app"),
        new("access token create app"),
        new("access token list", Says: "app"),
        new("access token revoke {token}"),
        new("access revoke app"),
        new("silo list", 5, NotListed),
        new("balance", 5, NotListed),
        new("balance on", 5, NotChanged),
        new("balance off", 5, NotChanged),
        new("balance off dc1 dc2"),
        new("silo drain dc3/silo", 5, NotChanged),
        new("silo remove dc3/silo", 5, NotChanged),
        new("silo forget dc3/silo --lost", 5, "start the new one first"),
        new("replica move default/0@dc3 dc3/other", 5, NotChanged),
        new("datacenter list", Says: "unreachable"),
        new("datacenter add dc4 --gateway {dc4}"),
        new("keyspace rebuild flags --datacenters dc1,dc2,dc4"),
        new("datacenter replace dc3 dc4"),
        new("datacenter remove dc3", 3, "is in the configuration of the other silos"),
    ];

    [Fact]
    [Trait("Check", "true")]
    public void Every_command_of_the_reference_has_a_case_or_contacts_no_system()
    {
        var root = HelpTests.Root();
        var tried = Cases.Select(one => root.Parse(one.Arguments).CommandResult.Command).ToHashSet();

        var missing = CommandsBelow(root, "")
            .Where(one => !Offline.Any(offline => $"{one.Name} ".StartsWith($"{offline} ", StringComparison.Ordinal)))
            .Where(one => one.Command.Options.Any(static option => option.Name == "--ca") || one.Command.Subcommands.Count == 0)
            .Where(one => !tried.Contains(one.Command));

        Assert.Empty(missing.Select(static one => one.Name));
    }

    [Fact]
    [Trait("Tier", "system")]
    [Trait("Group", "outages")]
    public async Task Every_command_works_while_a_datacenter_is_down_or_says_why_it_needs_it()
    {
        await using var system = new OutageSystem(usesPostgres: false);
        await system.FoundAsync();
        await FillAsync(system);
        system.AddCertificate("shop");
        await system.KillAsync("dc3");
        await system.StartAsync(OutageSystem.Newcomer);

        var wrong = new List<string>();
        var values = new Dictionary<string, string>
        {
            ["{rows}"] = system.File("rows.csv", "key,value\na,1\n"),
            ["{backup}"] = system.BackupFolder,
            ["{folder}"] = Path.GetDirectoryName(system.BackupFolder)!,
            ["{dc4}"] = system.GatewayOf("dc4"),
        };
        foreach (var one in Cases)
        {
            var result = await RunAsync(system, one, [.. one.Arguments.Select(word => values.GetValueOrDefault(word, word))]);
            if (!one.Matches(result))
            {
                wrong.Add($"multidc {one.Line}: {result}");
            }

            if (one.Line == "access token list")
            {
                values["{token}"] = Regex.Match(result.Out, "[0-9a-f]{12}").Value;
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    private static async Task<CommandResult> RunAsync(OutageSystem system, Case one, string[] arguments)
    {
        if (arguments is ["datacenter", "add" or "replace", ..] or [.., "dc1,dc2,dc4"])
        {
            // These are refused until the new datacenter has started and joined.
            return await system.RunUntilDoneAsync(arguments);
        }

        var result = system.RunUntilAsync(ended => !ended.IsTransient || one.Matches(ended), arguments);
        while (arguments[0] == "watch" && !result.IsCompleted)
        {
            await system.RunAsync("put", "ticker", "tick");
        }

        return await result;
    }

    private static async Task FillAsync(OutageSystem system)
    {
        using var memory = new TestingHost.InMemoryMultiDc();
        var keyspace = memory.Client.Keyspace("default");
        await GrainsCommandTests.AddApplicationAsync(keyspace);
        var rows = StoredStreams.Create("ann");
        rows["mart/state/{cart/ann}/items"] = "1:{}";
        rows["mart/deadlines/{cart/ann}/pay"] = rows[$"mart/due/{1:D15}/{{cart/ann}}/{Guid.Empty:N}"] =
            $$"""1:{"grain":"cart/ann","name":"pay","at":1,"id":"{{Guid.Empty}}"}""";
        rows["mart/index/by-owner.1/e/61/{cart/ann}"] = "";
        await foreach (var entry in keyspace.ScanAsync(""))
        {
            rows[entry.KeyText()] = entry.ValueText();
        }

        // "load" would leave out the records of the application's silos.
        foreach (var (key, value) in rows)
        {
            await system.RunAsync("put", key, value);
        }
    }

    private static IEnumerable<(string Name, Command Command)> CommandsBelow(Command parent, string prefix) =>
        parent.Subcommands.Where(static command => !command.Hidden)
            .SelectMany(command => CommandsBelow(command, $"{prefix}{command.Name} ").Prepend(($"{prefix}{command.Name}", command)));

    private sealed record Case(string Line, int ExitCode = 0, string Says = "")
    {
        public string[] Arguments => Line.Split(Line.Contains('|') ? '|' : ' ');

        public bool Matches(CommandResult result) => result.ExitCode == ExitCode && (result.Out + result.Error).Contains(Says);
    }
}
