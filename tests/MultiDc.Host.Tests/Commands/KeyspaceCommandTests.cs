using MultiDc.Ring;

namespace MultiDc.Host.Tests.Commands;

public sealed class KeyspaceCommandTests
{
    private readonly CommandRun command = new(new());

    [Fact]
    public async Task A_keyspace_is_created_with_what_was_asked_for()
    {
        Assert.Equal(0, (await command.RunAsync("keyspace", "create", "a")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("keyspace", "create", "b", "--shards", "3", "--leaders", "dc2,dc1", "--read", "bounded:2s", "--max-value", "100", "--max-shard-bytes", "5000000000", "--survives", "datacenter")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("keyspace", "create", "c", "--split", "h,q")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("keyspace", "create", "d", "--split", "")).ExitCode);
        Assert.Equal(0, (await command.RunAsync("keyspace", "create", "e", "--replicas", "dc2=2,dc1=2,dc3=1", "--survives", "silo")).ExitCode);
        Assert.Equal(new("e", 8, [new("dc1"), new("dc2"), new("dc3")]) { Replicas = [2, 2, 1], Survives = SurvivalGoal.Silo }, command.Client.Created[^1]);
        command.Client.Created.RemoveAt(4);
        Assert.Equal(
            [
                new("a", 8, default),
                new("b", 3, default) { PreferredLeaders = [new("dc2"), new("dc1")], ReadDefault = new(ReadLevelKind.BoundedStaleness, TimeSpan.FromSeconds(2)), MaxValueBytes = 100, MaxShardBytes = 5_000_000_000, Survives = SurvivalGoal.Datacenter },
                KeyspaceDescriptor.OfRanges("c", ["h"u8.ToArray(), "q"u8.ToArray()]),
                KeyspaceDescriptor.OfRanges("d", []),
            ],
            command.Client.Created.Select(static k => k with { Datacenters = [new("dc")] }),
            static (wanted, made) => (wanted with { Datacenters = [new("dc")] }).Equals(made));
    }

    [Theory]
    [InlineData(2, "create")]
    [InlineData(2, "create", "a", "--shards", "0")]
    [InlineData(2, "create", "a", "--shards", "4097")]
    [InlineData(2, "create", "a", "--shards", "2", "--split", "x")]
    [InlineData(2, "create", "a", "--read", "session")]
    [InlineData(2, "create", "a", "--survives", "planet")]
    [InlineData(2, "create", "a", "--replicas", "dc1")]
    [InlineData(2, "create", "a", "--replicas", "dc1=two")]
    [InlineData(2, "create", "a", "--replicas", "DC=2")]
    [InlineData(2, "create", "a", "--replicas", "dc1=2,dc1=1")]
    [InlineData(2, "alter", "a", "--replicas", "")]
    [InlineData(2, "alter", "a", "--replicas", "dc1=2", "--survives", "silo")]
    [InlineData(2, "alter", "a", "--max-value", "0")]
    [InlineData(2, "alter", "a", "--max-shard-bytes", "-1")]
    [InlineData(2, "create", "a", "--transactions")]
    [InlineData(2, "alter", "a", "--transactions", "yes")]
    [InlineData(2, "alter", "a", "--replicas", "dc1=2", "--transactions", "on")]
    [InlineData(2, "alter", "a", "--replicas", "dc1=2", "--transactions", "off")]
    [InlineData(2, "alter", "a", "--follower-commits", "yes")]
    [InlineData(2, "alter", "a", "--replicas", "dc1=2", "--follower-commits", "off")]
    [InlineData(3, "alter", "a", "--shards", "4")]
    [InlineData(3, "alter", "a", "--split", "x")]
    public async Task What_cannot_be_is_refused_before_anybody_is_asked(int exitCode, params string[] arguments)
    {
        var run = await command.RunAsync(["keyspace", .. arguments]);
        Assert.Equal(exitCode, run.ExitCode);
        Assert.NotEmpty(run.Error);
        Assert.Empty(command.Client.Created);
        Assert.Empty(command.Client.Altered);
    }

    [Theory]
    [InlineData("auto", LeaderPolicy.Auto)]
    [InlineData("spread", LeaderPolicy.Spread)]
    [InlineData("stay", LeaderPolicy.Stay)]
    [InlineData("auto,dc1", null)]
    public async Task A_single_word_can_name_a_policy_for_leaders(string leaders, LeaderPolicy? policy)
    {
        await command.RunAsync("keyspace", "alter", "a", "--leaders", leaders);
        var change = command.Client.Altered[0].Change;
        Assert.Equal((policy, policy is not null), (change.LeaderPolicy, change.PreferredLeaders.IsDefault));
    }

    [Theory]
    [InlineData("on", true)]
    [InlineData("off", false)]
    public async Task Follower_commits_are_set_and_are_listed_only_when_on(string setting, bool isOn)
    {
        await command.RunAsync("keyspace", "create", "a", "--follower-commits", setting);
        await command.RunAsync("keyspace", "alter", "a", "--follower-commits", setting);
        await command.RunAsync("keyspace", "alter", "a", "--read", "local");
        Assert.Equal(isOn, command.Client.Created[0].HasFollowerCommits);
        Assert.Equal(isOn, command.Client.Altered[0].Change.FollowerCommits);
        Assert.Null(command.Client.Altered[1].Change.FollowerCommits);

        command.Client.Keyspaces = [new("a", 1, [new("dc1")]) { HasFollowerCommits = isOn }];
        var table = await command.RunAsync("keyspace", "list");
        var json = await command.RunAsync("keyspace", "list", "--json");
        Assert.Equal(isOn, table.Out.Contains("FOLLOWER COMMITS", StringComparison.Ordinal));
        Assert.Equal(isOn, json.Out.Contains("\"followerCommits\":true", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Only_what_is_named_is_altered()
    {
        await command.RunAsync("keyspace", "alter", "a", "--leaders", "");
        await command.RunAsync("keyspace", "alter", "a", "--read", "local", "--survives", "Silo");
        var (emptied, read) = (command.Client.Altered[0].Change, command.Client.Altered[1].Change);
        Assert.True(!emptied.PreferredLeaders.IsDefault && emptied is { PreferredLeaders.IsEmpty: true, ReadDefault: null, MaxValueBytes: null, Survives: null });
        Assert.True(read.PreferredLeaders.IsDefault && read is { ReadDefault.Level: ReadLevelKind.Local, MaxValueBytes: null, Survives: SurvivalGoal.Silo });
        command.Client.Write = static _ => new Rejected(RejectionReason.InvalidArgument, "it cannot");
        var (exitCode, output, _) = await command.RunAsync("keyspace", "alter", "a", "--max-value", "5", "--json");
        Assert.Equal(3, exitCode);
        Assert.Equal("""{"outcome":"rejected","keyspace":"a","reason":"invalidArgument","detail":"it cannot"}""", output.Trim());
    }

    [Fact]
    public async Task Transactions_are_turned_on_and_shown_but_never_turned_off()
    {
        command.Client.Keyspaces = [new("a", 2, [new("dc1")]), new("b", 2, [new("dc1")]) { HasTransactions = true }];
        foreach (var verb in new[] { "create", "alter" })
        {
            Assert.Equal(0, (await command.RunAsync("keyspace", verb, "a", "--transactions", "off")).ExitCode);
            Assert.Equal(0, (await command.RunAsync("keyspace", verb, "a", "--transactions", "on")).ExitCode);
            var (exitCode, _, error) = await command.RunAsync("keyspace", verb, "b", "--transactions", "off", "--max-value", "5");
            Assert.Equal(3, exitCode);
            Assert.Contains("cannot be turned off", error);
        }

        Assert.Equal(0, (await command.RunAsync("keyspace", "create", "c")).ExitCode);
        Assert.Equal([false, true, false], command.Client.Created.Select(static keyspace => keyspace.HasTransactions));
        Assert.Equal([true, false, false], command.Client.Created.Select(static keyspace => keyspace.DeclinesTransactions));
        Assert.Equal([false, true], command.Client.Altered.Select(static altered => altered.Change.TurnsTransactionsOn));
        Assert.Equal(
            """
            KEYSPACE  SHARDS  BY    DATACENTERS  LEADERS  READ          MAX VALUE  MAX SHARD  SURVIVES  TRANSACTIONS  SPLIT AT
            a         2       hash  dc1          -        linearizable  1048576    -          -         off
            b         2       hash  dc1          -        linearizable  1048576    -          -         on

            """,
            (await command.RunAsync("keyspace", "list")).Out.ReplaceLineEndings("\n"));
        Assert.Equal(
            """{"name":"b","shardCount":2,"datacenters":["dc1"],"transactions":true}""",
            (await command.RunAsync("keyspace", "show", "b", "--json")).Out.Trim());
        command.Client.Keyspaces = null;
        Assert.Equal(5, (await command.RunAsync("keyspace", "alter", "b", "--transactions", "off")).ExitCode);
    }

    [Fact]
    public async Task A_keyspace_is_dropped_for_good_only_by_who_means_it()
    {
        var operators = new FakeOperators { Answers = { [new("east")] = static () => new Applied(new(7)) } };
        var run = new CommandRun(new()) { Links = operators };
        Assert.Equal(0, (await run.RunAsync("keyspace", "drop", "a", "--yes", "--now")).ExitCode);
        Assert.Equal(["east: drop for good a"], operators.Asked);

        var (exitCode, _, error) = await run.RunAsync("keyspace", "drop", "b", "--now");
        Assert.Equal(2, exitCode);
        Assert.Contains("give --yes", error);
        Assert.Equal(["east: drop for good a"], operators.Asked);

        run.ErrorIsTerminal = true;
        run.Input = "b\n";
        var asked = await run.RunAsync("keyspace", "drop", "b", "--now");
        Assert.Equal(0, asked.ExitCode);
        Assert.Contains("permanently. Type its name", asked.Error);
        Assert.Equal(["east: drop for good a", "east: drop for good b"], operators.Asked);
        foreach (var typed in new[] { "y\n", "", "bb\n" })
        {
            run.Input = typed;
            Assert.Equal(130, (await run.RunAsync("keyspace", "drop", "b", "--now")).ExitCode);
        }

        Assert.Equal(["east: drop for good a", "east: drop for good b"], operators.Asked);
        operators.Answers[new("east")] = static () => new Rejected(RejectionReason.UnknownKeyspace, "there is no keyspace 'a'");
        Assert.Equal(3, (await run.RunAsync("keyspace", "drop", "a", "-y", "--now")).ExitCode);
    }

    [Fact]
    public async Task Keyspaces_are_listed_and_shown_in_words_and_as_json()
    {
        command.Client.Keyspaces =
        [
            new("a", 8, [new("dc1"), new("dc2"), new("dc3")], [new("dc3")]),
            KeyspaceDescriptor.OfRanges("b", ["h"u8.ToArray(), new byte[] { 0xFF }], [new("dc1")]) with { PreferredLeaders = [new("dc1")], ReadDefault = new(ReadLevelKind.Local), MaxValueBytes = 5, MaxShardBytes = 70_000 },
        ];
        var (_, output, _) = await command.RunAsync("keyspace", "list");
        Assert.Equal(
            """
            KEYSPACE  SHARDS  BY     DATACENTERS              LEADERS  READ          MAX VALUE  MAX SHARD  SURVIVES  SPLIT AT
            a         8       hash   dc1, dc2, dc3 (witness)  -        linearizable  1048576    -          -
            b         3       range  dc1                      dc1      local         5          70000      -         h, base64:/w==

            """,
            output.ReplaceLineEndings("\n"));
        Assert.Equal(
            """{"name":"b","shardCount":3,"datacenters":["dc1"],"splitPoints":[{"key":"h"},{"keyBase64":"/w=="}],"leaders":["dc1"],"read":"local","maxValueBytes":5,"maxShardBytes":70000}""",
            (await command.RunAsync("keyspace", "show", "b", "--json")).Out.Trim());
        Assert.Equal(1, (await command.RunAsync("keyspace", "show", "c")).ExitCode);

        command.Client.Keyspaces = [new("s", 1, [new("dc1"), new("dc2"), new("dc3")], [new("dc3")]) { Replicas = [2, 2, 1] }];
        Assert.Contains("dc1 (2 replicas), dc2 (2 replicas), dc3 (witness)", (await command.RunAsync("keyspace", "list")).Out);
        Assert.Equal(
            """{"name":"s","shardCount":1,"datacenters":["dc1","dc2","dc3"],"replicas":[2,2,1],"witnesses":["dc3"]}""",
            (await command.RunAsync("keyspace", "show", "s", "--json")).Out.Trim());
        command.Client.Keyspaces = null;
        Assert.Equal(5, (await command.RunAsync("keyspace", "show", "c")).ExitCode);
        Assert.Equal(5, (await command.RunAsync("keyspace", "list")).ExitCode);
    }
}
