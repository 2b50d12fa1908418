using MultiDc.Access;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;
using MultiDc.Host.Consul;
using MultiDc.Host.Tests.Backups;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Tests.Drills;
using MultiDc.Host.Tests.Running;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Trials.Drills;

namespace MultiDc.Host.Tests.Interface;

/// <summary>What every command prints with <c>--json</c>, by its real writer: each kind of outcome, with all members it can have.</summary>
internal static class JsonExamples
{
    private static readonly KeyValueEntry Entry = new("k"u8.ToArray(), "v"u8.ToArray(), new(3), new(9), 2);
    private static readonly KeyValueEntry Bytes = Entry with { Key = new byte[] { 0xFF }, Value = new byte[] { 0xFF } };

    /// <summary>The members of all, as <see cref="JsonShape"/> has them.</summary>
    public static async Task<IReadOnlyList<string>> DescribeAsync() =>
    [
        .. await DescribeClientCommandsAsync(),
        .. JsonShape.Describe("multidc bench --json", Printed(Bench.BenchReportTests.Report().WriteJson)),
        .. SampleReports.All.SelectMany(static sample =>
            JsonShape.Describe($"multidc drill {sample.Key.Split('.')[0]} --json", Printed(sample.Value.WriteJson))),
        .. JsonShape.Describe("multidc services --json", Printed(static output =>
            ServicesCommand.Write(output, null, [Consul.ServicesCommandTests.Instance], isJson: true))),
        .. await DescribeStoreCommandsAsync(),
        .. await DescribeBackupCommandsAsync(),
        .. await DescribeStreamCommandsAsync(),
        .. await DescribeQueryCommandsAsync(),
    ];

    private static string Printed(Action<TextWriter> write)
    {
        using var printed = new StringWriter();
        write(printed);
        return printed.ToString();
    }

    private static async Task<List<string>> DescribeClientCommandsAsync()
    {
        using var folder = new TemporaryFolder();
        var rows = folder.File("a.csv", "id\n1\n");
        var members = new List<string>();
        var operators = new FakeOperators();
        var run = new CommandRun(new()) { Links = operators };
        run.Client.Read = new ReadServed(Entry, new(9), TimeSpan.FromMilliseconds(12.5), new("dc2"), ReadLevelKind.Session);
        await AddAsync("get", "k", "--level", "session");
        run.Client.Read = new ReadServed(Bytes);
        await AddAsync("get", "k");
        run.Client.Read = new ReadServed(null);
        await AddAsync("get", "k");
        run.Client.Read = new ReadRejected(RejectionReason.UnknownKeyspace, "no such");
        await AddAsync("get", "k");
        await AddWritesAsync();
        run.Client.Write = static _ => new AppliedNumber(new(7), 12);
        await AddAsync("add", "k", "5", "--session", "new");
        run.Client.Write = static _ => new AppliedBatch(new(9), true, [new(), new(null, 12), new(Entry), new(Bytes)]);
        await AddAsync("batch", "--then", "put k v", "--then", "add n 5", "--then", "get k", "--then", "get l", "--session", "new");
        run.Client.Write = static _ => new Unknown("no answer");
        await AddWritesAsync();
        run.Client.Write = static _ => new Rejected(RejectionReason.PreconditionFailed, "another");
        await AddWritesAsync();
        run.Client.Entries.AddRange([Entry, Entry with { Key = "l"u8.ToArray() }, Bytes]);
        await AddAsync("scan", "--limit", "1");
        await AddAsync("scan", "--snapshot");
        await AddAsync("delete", "--prefix", "k", "--yes", "--session", "new");
        run.Client.ScanEndsWith = new(RejectionReason.Unavailable, "shard 1");
        await AddAsync("scan");
        var token = WatchToken.OfShard("default", 8, 3, new(120));
        WatchEvent[] changes = [new(Entry.Key, Entry, new(3)), new(Bytes.Key, Bytes, null), new("l"u8.ToArray(), null, new(4))];
        run.Client.Batches.Add(new(new("default", 3), new(9), changes, token));
        run.Client.WatchEndsWith = new WatchCompactedException(new("default", 3), new(9), new(12));
        await AddAsync("watch", "--prefix", "");
        run.Client.Keyspaces =
        [
            KeyspaceDescriptor.OfRanges("k", ["m"u8.ToArray(), new byte[] { 0xFF }]) with
            {
                Datacenters = [new("dc1"), new("dc2")],
                Witnesses = [new("dc2")],
                Replicas = [2, 1],
                PreferredLeaders = [new("dc1")],
                ReadDefault = new(ReadLevelKind.Local),
                MaxValueBytes = 100,
                MaxShardBytes = 1_000,
                Survives = SurvivalGoal.Silo,
                HasTransactions = true,
                HasFollowerCommits = true,
                Restore = "1",
            },
            KeyspaceDescriptor.OfRegisters("r", [new("dc1")]) with { AcceptorGeneration = 2, NextAcceptors = new(3, [new("dc2")]) },
        ];
        await AddAsync("keyspace", "list");
        await AddAsync("keyspace", "show", "k");
        await AddAsync("keyspace", "show", "r");
        run.Client.Ring = new(new(4), [new("dc1/silo-1", new("dc1"), 2)], [.. run.Client.Keyspaces]);
        run.Client.Replicas.Add(new("k/0@dc1", "dc1/silo-1", "running", "", "Leader", 5, new("dc1"), 10, 9, 11, 3) { LeaderOrdinal = 2 });
        run.Client.Replicas[^1] = run.Client.Replicas[^1] with { CatchUps = [new("k/0@dc2", true, 3, 2, 1)] };
        run.Client.Replicas.Add(new("k/0@dc2", "", "unreachable", "why", "", 0, null, 0, 0, 0, 0));
        run.Client.Replicas.Add(new("multidc.acceptor.1~2/0@dc1", "dc1/silo-1", "running", "", "Leader", 1, new("dc1"), 4, 4, 4, 1));
        Degradation slow = new(new("dc1"), "dc1/silo-1", SlowPart.Disk, TimeSpan.FromSeconds(1), TimeSpan.Zero);
        run.Client.Replicas[^1] = run.Client.Replicas[^1] with { Health = new([slow], true, false) };
        await AddAsync("status");
        members.AddRange(JsonShape.Describe("multidc status --json", Printed(static output =>
            new JsonResultWriter(output).Status(
                new(new(4), [new("dc1/silo-1", new("dc1"), 2)], []), [],
                new([new(new("dc1"), "TLS is off")], [new("dc1/silo-1", "Off", "Off")])))));
        operators.Answers[new("dc1")] = static () => new OperatorReply(null, true);
        run.Client.Ring = run.Client.Ring.WithDatacenter(new(new("west"), ["w1:30000"]));
        await AddAsync("datacenter", "list");
        run.Client.Ring = run.Client.Ring with { DroppedKeyspaces = [new(run.Client.Ring.Keyspaces[0], new(3), default, 24)] };
        await AddAsync("keyspace", "dropped");
        foreach (var reply in new ForgetSiloReply[] { new(null, false, 12), new(new Unknown("no answer"), false, 0),
            ForgetSiloReply.Rejected(RejectionReason.PreconditionFailed, "it runs") })
        {
            operators.Answers[new("dc1")] = () => reply;
            await AddAsync("silo", "forget", "dc1/a", "--lost");
            await AddAsync("silo", "remove", "dc1/a");
        }

        foreach (var reply in new OperatorReply[] { new(null, true), new(new Unknown("no answer"), false),
            new(new Rejected(RejectionReason.PreconditionFailed, "too few silos"), false) })
        {
            operators.Answers[new("dc1")] = () => reply;
            await AddAsync("silo", "drain", "dc1/a");
            await AddAsync("replica", "move", "k/0@dc1", "dc1/a");
            await AddAsync("balance", "on");
            await AddAsync("balance", "off");
            await AddAsync("datacenter", "add", "west", "--gateway", "w1:30000");
            await AddAsync("datacenter", "remove", "west");
            await AddAsync("access", "grant", "shop", "write", "orders");
            await AddAsync("access", "revoke", "shop");
            await AddAsync("access", "token", "create", "shop");
            await AddAsync("access", "token", "revoke", "00112233aabb");
            await AddAsync("datacenter", "replace", "dc1", "west");
            await AddAsync("keyspace", "alter", "k", "--replicas", "dc1=3");
            await AddAsync("keyspace", "restore", "k");
            await AddAsync("keyspace", "erase", "k", "--yes");
            await AddAsync("keyspace", "alter", "--all", "--replicas", "dc1=3");
            operators.Answers[new("dc1")] = () => new RebuildReport(null) { Outcome = reply with { Warning = "one does not answer yet" } };
            await AddAsync("keyspace", "rebuild", "k");
        }

        operators.Answers[new("dc1")] = static () => new OperatorReply(null, true) { Warning = "he still has access" };
        await AddAsync("access", "revoke", "shop");
        AccessRole[] roles = [new("shop", "orders", "eu/", AccessRight.Write)];
        operators.Answers[new("dc1")] = () => new RoleReport(null, AccessMode.Enforce, ["root"], [.. roles]);
        await AddAsync("access", "list");
        operators.Answers[new("dc1")] = () =>
            new CallerReport(AccessMode.Enforce, "shop", false, TimeSpan.FromMinutes(50), [.. roles]) { Problem = "it ended" };
        await AddAsync("whoami");
        operators.Answers[new("dc1")] = static () => new TokenReport(null, [new("00112233aabb", "shop", DateTimeOffset.UnixEpoch)]);
        await AddAsync("access", "token", "list");

        operators.Answers[new("dc1")] = static () => new BalanceReport(
            null,
            true,
            4,
            [new("dc1/a", true, false, 1, 12)],
            [
                new("k/0@dc1", "dc1/a", "dc1/b", "joining") { CopiedBytes = 1, TotalBytes = 2, TimeLeft = TimeSpan.FromSeconds(3) },
                new("k/1@dc1", null, null, ""),
            ],
            3,
            ["k/2"])
        {
            BytesPerSecond = 65_536,
        };
        await AddAsync("balance");
        await AddAsync("silo", "list");
        operators.Answers[new("dc1")] = static () =>
            new BalanceReport(new Rejected(RejectionReason.Unavailable, "no majority"), false, 0, [], [], 0, []);
        await AddAsync("balance");
        await AddAsync("silo", "list");

        await AddAsync("doctor");
        await AddAsync("load", rows, "--key", "id");
        await AddAsync("load", rows, "--key", "id", "--dry-run");
        var expired = folder.File("b.csv", "id,multidc.expires\n1,2001-01-01T00:00:00Z\n");
        await AddAsync("load", expired, "--key", "id", "--value", "id");
        await AddAsync("load", expired, "--key", "id", "--value", "id", "--dry-run");
        return members;

        async Task AddWritesAsync()
        {
            await AddAsync("put", "k", "v", "--session", "new");
            await AddAsync("delete", "k", "--session", "new");
            await AddAsync("cas", "k", "v", "--expect", "u", "--session", "new");
            await AddAsync("add", "k", "5", "--session", "new");
            await AddAsync("batch", "--then", "put k v", "--session", "new");
            await AddAsync("keyspace", "create", "a");
            await AddAsync("keyspace", "alter", "a", "--read", "local");
            operators.Answers[new("dc1")] = () => run.Client.Write("a");
            await AddAsync("keyspace", "drop", "a", "--yes", "--now");
        }

        async Task AddAsync(params string[] arguments)
        {
            var (exitCode, output, _) = await run.RunAsync([.. arguments, "--json"]);
            if (exitCode != (int)ExitCode.WrongUsage)
            {
                var hasVerb = arguments[0] is "keyspace" or "silo" or "replica" or "balance" or "datacenter" or "access";
                var command = string.Join(' ', arguments.Take(arguments is ["access", "token", ..] ? 3 : hasVerb ? 2 : 1));
                members.AddRange(JsonShape.Describe($"multidc {command} --json", output));
            }
        }
    }

    private static async Task<List<string>> DescribeBackupCommandsAsync()
    {
        var system = new BusySystem(TimeProvider.System);
        await system.CreateKeyspaceAsync("k", 1);
        using var run = new BackupRun(system);
        var members = new List<string>();
        var state = new ApplicationKeys("shop").State(GrainId.Parse("cart/ada"), "cart");
        string[][] commands =
        [
            ["create"], ["list"], ["verify"], ["restore", "--as", "l"], ["restore", "--missing-only", "--dry-run"],
            ["restore", "--grain", "cart/ada", "--application", "shop", "--dry-run"],
        ];
        foreach (var arguments in commands)
        {
            system.Put("k", state, arguments[0] == "create" ? "1:{}" : null);
            var (exitCode, output, error) = await run.RunAsync(arguments[0], [.. arguments[1..], "--json"]);
            Assert.True(exitCode == 0, error);
            members.AddRange(JsonShape.Describe($"multidc backup {arguments[0]} --json", output));
        }

        return members;
    }

    private static async Task<List<string>> DescribeStreamCommandsAsync()
    {
        using var store = new InMemoryMultiDc();
        var run = await StreamsCommandTests.PrepareAsync(store.Client);
        var members = new List<string>();
        string[] lines =
        [
            "list", "list events:orders:b", "consumers", "parked", "discard --all-streams --dry-run", "retry --all-streams --dry-run",
            "discard events:orders:b 7.1", "retry --all-streams", "park events:orders:b", "unsubscribe --absent --yes",
            "delete events:orders:b --yes",
        ];
        foreach (var words in lines.Select(static line => line.Split(' ')))
        {
            var ended = await run.RunAsync(["streams", words[0], "post", .. words[1..], "--json"]);
            members.AddRange(JsonShape.Describe($"multidc streams {words[0]} --json", ended.Out));
        }

        return members;
    }

    private static async Task<List<string>> DescribeQueryCommandsAsync()
    {
        using var store = new InMemoryMultiDc();
        var shop = new Queries.IndexedShop(store.Client);
        await shop.PutStateAsync(GrainId.Create("order", new string('x', 700)));
        await shop.PutStateAsync(new(GrainType.Create("order"), new([0xFF])));
        await shop.BuildAsync("old.1");
        await shop.DeclareAsync("new.1", "a problem");
        await shop.Keyspace.PutAsync("shop/index/audits/new.1", """1:{"missing":1,"obsolete":0}""");
        await Queries.DeadlinesCommandTests.FillAsync(shop.Keyspace);
        var members = new List<string>();
        string[] lines =
        [
            "states shop", "states shop order", "indexes shop", "indexes shop --drop old.1", "deadlines shop",
            "deadlines shop cart/ann --cancel pay",
        ];
        foreach (var line in lines)
        {
            var ended = await shop.RunAsync($"{line} --json");
            members.AddRange(JsonShape.Describe($"multidc grains {line.Split(' ')[0]} --json", ended.Out));
        }

        return members;
    }

    /// <summary>Of a store that a real silo left, then damaged.</summary>
    private static async Task<List<string>> DescribeStoreCommandsAsync()
    {
        using var folder = new TemporaryFolder();
        var (data, ports) = (Path.Combine(folder.Path, "data"), FreePorts.Find());
        await using (await RunningSilo.StartAsync(folder.Path, RunningSilo.Settings(ports, data)))
        {
            foreach (var write in new string[][] { ["put", "k", "v"], ["cas", "k", "--expect", "v", "w"], ["add", "{k}n", "1"] })
            {
                var (exitCode, _, error) = await RunAsync([.. write, "--gateway", $"dc1=127.0.0.1:{ports.Gateway}", "--timeout", "60"]);
                Assert.True(exitCode == 0, error);
            }
        }

        // Not all replicas: what the ring writes is a matter of time.
        var replica = $"default/{Pauses.ShardOf("k", 2)}@dc1";
        var (file, backup) = (Path.Combine(folder.Path, "dc1.salvage"), Path.Combine(folder.Path, "backup"));
        List<string> members =
        [
            .. JsonShape.Describe("multidc store verify --json", (await RunAsync("store", "verify", data, "--json")).Out),
            .. JsonShape.Describe("multidc store info --json", (await RunAsync("store", "info", data, "--json")).Out),

            // On a busy machine, a client may leave a session behind that it has never used.
            .. JsonShape.Describe("multidc store export", (await RunAsync("store", "export", data, "--replica", replica)).Out)
                .Where(static member => !member.EndsWith("(session) outcome: null", StringComparison.Ordinal)),
            .. JsonShape.Describe("multidc store salvage --json", (await RunAsync("store", "salvage", data, "-o", file, "--json")).Out),
            .. JsonShape.Describe("multidc backup assemble --json", (await RunAsync("backup", "assemble", backup, file, "--json")).Out),
        ];
        await File.WriteAllTextAsync(Directory.GetFiles(data, "MANIFEST-*").Single(), "damaged");
        members.AddRange(JsonShape.Describe("multidc store verify --json", (await RunAsync("store", "verify", data, "--json")).Out));
        return members;
    }

    /// <summary>With the client that the command line makes itself.</summary>
    private static async Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var surroundings = new Surroundings
        {
            In = Stream.Null,
            Out = TextWriter.Synchronized(output),
            Error = TextWriter.Synchronized(error),
            ErrorIsTerminal = false,
            WorkingFolder = Path.GetTempPath(),
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), arguments, surroundings);
        return (exitCode, output.ToString(), error.ToString());
    }
}
