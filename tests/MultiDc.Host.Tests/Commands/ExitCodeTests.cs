using MultiDc.Client;
using MultiDc.CommandLine;

namespace MultiDc.Host.Tests.Commands;

public sealed class ExitCodeTests
{
    private readonly CommandRun command = new(new());

    [Theory]
    [InlineData(RejectionReason.PreconditionFailed, 3)]
    [InlineData(RejectionReason.InvalidArgument, 3)]
    [InlineData(RejectionReason.UnknownKeyspace, 3)]
    [InlineData(RejectionReason.StoreFull, 3)]
    [InlineData(RejectionReason.Unavailable, 5)]
    [InlineData(RejectionReason.NotReady, 5)]
    [InlineData(RejectionReason.Overloaded, 5)]
    public async Task A_refusal_ends_with_3_or_5(RejectionReason reason, int expected)
    {
        command.Client.Write = _ => new Rejected(reason, "because");
        command.Client.Read = new ReadRejected(reason, "because");
        command.Client.WatchEndsWith = command.Client.ScanEndsWith = new(reason, "because");
        foreach (var arguments in new string[][] { ["put", "k", "v"], ["get", "k"], ["delete", "k"], ["cas", "k", "v", "--expect-absent"], ["batch", "--then", "put k v"], ["scan", ""], ["watch", "k"] })
        {
            var (exitCode, output, error) = await command.RunAsync(arguments);

            Assert.Equal(expected, exitCode);
            Assert.Empty(output);
            Assert.Contains("because", error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Applied_found_and_absent()
    {
        Assert.Equal((0, $"applied at revision 7{Environment.NewLine}", ""), await command.RunAsync("put", "k", "v"));
        Assert.Equal((1, "", $"there is no key 'k'{Environment.NewLine}"), await command.RunAsync("get", "k"));
        command.Client.Read = new ReadServed(new("k"u8.ToArray(), "v"u8.ToArray(), new(1), new(1), 1));
        Assert.Equal((0, $"v{Environment.NewLine}", ""), await command.RunAsync("get", "k"));
    }

    [Fact]
    public async Task A_batch_whose_conditions_do_not_hold_is_done_only_if_it_says_what_else_to_do()
    {
        string[] conditional = ["batch", "--if", "absent k", "--then", "put k v"];
        command.Client.Write = static _ => new AppliedBatch(new(7), true, [new()]);
        Assert.Equal((0, $"then\tapplied at revision 7{Environment.NewLine}put\tk{Environment.NewLine}", ""), await command.RunAsync(conditional));
        command.Client.Write = static _ => new AppliedBatch(new(7), false, []);
        Assert.Equal(
            (3, $"else\tapplied at revision 7{Environment.NewLine}", $"a condition does not hold: nothing was changed{Environment.NewLine}"), await command.RunAsync(conditional));
        command.Client.Write = static _ => new AppliedBatch(new(7), false, [new(new("k"u8.ToArray(), "v"u8.ToArray(), new(1), new(1), 1)), new()]);
        Assert.Equal(
            (0, $"else\tapplied at revision 7{Environment.NewLine}get\tk\tv{Environment.NewLine}get\tm{Environment.NewLine}", ""),
            await command.RunAsync([.. conditional, "--else", "get k", "--else", "get m"]));
        command.Client.Write = static _ => new Unknown("no answer");
        Assert.Equal(4, (await command.RunAsync(conditional)).ExitCode);
    }

    [Fact]
    public async Task Unknown_is_4_and_never_told_as_done()
    {
        command.Client.Write = static _ => new Unknown("no answer");
        Assert.Equal((4, "", $"unknown whether it happened: no answer{Environment.NewLine}"), await command.RunAsync("put", "k", "v"));
    }

    [Fact]
    public async Task Nobody_there_is_5()
    {
        command.ConnectFailure = new CommandException(ExitCode.Unavailable, "no datacenter answered");
        Assert.Equal((5, "", $"multidc: no datacenter answered{Environment.NewLine}"), await command.RunAsync("get", "k"));

        command.ConnectFailure = null;
        command.Client.Replicas.Add(new("multidc.ring/0@dc1", "", "unreachable", "why", "", 0, null, 0, 0, 0, 0));
        Assert.Equal(5, (await command.RunAsync("status")).ExitCode);
    }

    [Fact]
    public async Task A_bug_is_70_and_one_line()
    {
        command.ConnectFailure = new NotSupportedException("first\nsecond");
        Assert.Equal((70, "", $"multidc: unexpected error: NotSupportedException: first (use --verbose for details){Environment.NewLine}"), await command.RunAsync("get", "k"));
        Assert.Contains("   at ", (await command.RunAsync("get", "k", "--verbose")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_interruption_is_130()
    {
        using var interrupt = new CancellationTokenSource();
        command.Client.Gate = new TaskCompletionSource().Task;
        var running = command.RunAsync(interrupt.Token, "put", "k", "v");
        await interrupt.CancelAsync();

        Assert.Equal(130, (await running).ExitCode);
    }

    [Fact]
    public async Task An_interruption_is_how_a_watch_ends_and_it_tells_where_to_go_on()
    {
        using var interrupt = new CancellationTokenSource();
        command.Client.Batches.Add(new(new("default", 3), new(120), [new("k"u8.ToArray(), null, new(7))], WatchToken.OfShard("default", 8, 3, new(120))));
        var running = command.RunAsync(interrupt.Token, "watch", "k");
        await command.Client.WatchWaits.Task;
        await interrupt.CancelAsync();

        Assert.Equal((0, $"120\tdelete\tk{Environment.NewLine}", $"go on with --from w1:default:8:3=120:e03e2bc7{Environment.NewLine}"), await running);
    }

    [Fact]
    public async Task What_is_not_remembered_any_more_is_3()
    {
        command.Client.WatchEndsWith = new WatchCompactedException(new("default", 3), new(5), new(9));
        var (exitCode, output, error) = await command.RunAsync("watch", "k", "--from", "w1:default:8:3=120:e03e2bc7");

        Assert.Equal((3, ""), (exitCode, output));
        Assert.StartsWith("compacted: shard default/3: changes after revision 5", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("get")]
    [InlineData("put", "k")]
    [InlineData("cas", "k", "v")]
    [InlineData("cas", "k", "v", "--expect", "o", "--expect-absent")]
    [InlineData("get", "k", "--timeout", "0")]
    [InlineData("get", "k", "--timeout", "soon")]
    [InlineData("get", "k", "--nonsense")]
    [InlineData("get", "k", "--gateway", "nowhere")]
    [InlineData("get", "k", "--gateway", "dc1=nowhere")]
    [InlineData("get", "k", "--gateway", "dc1=a:1", "--config", "b.json")]
    [InlineData("get", "k", "--datacenter", "dc9")]
    [InlineData("watch")]
    [InlineData("watch", "k", "--prefix", "p")]
    [InlineData("watch", "k", "--from", "w1:default:8:3=120:e03e2bc8")]
    [InlineData("watch", "k", "--limit", "0")]
    [InlineData("scan", "", "--limit", "0")]
    [InlineData("scan", "", "--limit", "few")]
    [InlineData("load", "a.csv", "--key", "id", "--concurrency", "1025")]
    [InlineData("load", "a.csv")]
    [InlineData("load", "a.csv", "--key", "id", "--concurrency", "0")]
    [InlineData("load", "a.csv", "--key", "id", "--delimiter", "||")]
    [InlineData("load", "a.csv", "--key", "id", "--separator", "é")]
    [InlineData("load", "a.csv", "--key", "id", "--on-bad-line", "cry")]
    [InlineData("cas", "k", "v", "--expect-absent=perhaps")]
    [InlineData("demo", "--kills", "many")]
    [InlineData("demo", "--kills", "-1")]
    [InlineData("demo", "--workers", "0")]
    [InlineData("demo", "--break", "everything")]
    [InlineData("frobnicate")]
    public async Task Wrong_usage_is_2_and_asks_nothing(params string[] arguments)
    {
        var (exitCode, _, error) = await command.RunAsync(arguments);

        // A file to load is looked at before anything else, so only the command line may be wrong here.
        Assert.Equal(2, exitCode);
        Assert.NotEmpty(error);
        Assert.Empty(command.Client.Asked);
    }

    [Theory]
    [InlineData("--timeout: 'soon' is neither a number of seconds nor a time such as 30s, 20m or 1h30m", "get", "k", "--timeout", "soon")]
    [InlineData("--kills: 'many' is not a whole number in the allowed range", "demo", "--kills", "many")]
    [InlineData("add: '1.5' is not a whole number in the allowed range", "add", "k", "1.5")]
    [InlineData("--survives: 'x' is not one of datacenter, silo", "keyspace", "create", "a", "--survives", "x")]
    [InlineData("there is no option '--jsn': did you mean '--json'?", "get", "k", "--jsn")]
    [InlineData("there is no option '--frobnicate'", "get", "k", "--frobnicate", "3")]
    [InlineData("there is no option '--verbos': did you mean '--verbose'?", "get", "k", "--verbos")]
    [InlineData("there is no command 'gte': did you mean 'get'?", "gte", "k")]
    [InlineData("unexpected argument 'b': put text that contains spaces in quotes", "get", "a", "b")]
    [InlineData("--limit must be at least 1", "scan", "--limit", "0")]
    [InlineData("there is no option '--tl': did you mean '--ttl'? Text that begins with a hyphen must come after '--', as in: -- --tl", "put", "k", "--tl")]
    [InlineData("there is no option '--limt': did you mean '--limit'? Text that begins with a hyphen must come after '--', as in: -- --limt", "scan", "--limt", "2")]
    [InlineData("there is no option '--jsonl': did you mean '--json'? Text that begins with a hyphen must come after '--', as in: -- --jsonl", "export", "--jsonl")]
    [InlineData("there is no option '--expires'. Text that begins with a hyphen must come after '--', as in: -- --expires", "put", "k", "--expires", "60")]
    [InlineData("there is no option '--everything'. Text that begins with a hyphen must come after '--', as in: -- --everything", "scan", "--everything")]
    public async Task Wrong_usage_is_told_in_one_line_with_what_would_be_right(string problem, params string[] arguments)
    {
        var (exitCode, _, error) = await command.RunAsync(arguments);
        Assert.Equal(2, exitCode);
        Assert.Matches($@"^multidc: {System.Text.RegularExpressions.Regex.Escape(problem)}\r?\nSee 'multidc[^']* --help'\.\r?\n$", error);
    }

    [Theory]
    [InlineData("--tl", "put", "k", "--", "--tl")]
    [InlineData("--tl", "put", "--json", "--", "k", "--tl")]
    [InlineData("--none", "put", "k", "--none")]
    [InlineData("-5", "put", "k", "-5")]
    [InlineData("-x", "put", "k", "-x")]
    [InlineData("-----BEGIN CERTIFICATE-----", "put", "k", "-----BEGIN CERTIFICATE-----")]
    [InlineData("--ttl is the option", "put", "k", "--ttl is the option")]
    public async Task Text_may_begin_with_hyphens(string value, params string[] arguments)
    {
        var (exitCode, _, error) = await command.RunAsync(arguments);

        Assert.Equal((0, ""), (exitCode, error));
        Assert.Equal($"put default k {value}", Assert.Single(command.Client.Asked));
    }

    [Fact]
    public async Task One_cause_has_one_exit_code_and_one_message_in_all_commands()
    {
        command.Client.Write = static _ => new Rejected(RejectionReason.UnknownKeyspace, "there is no keyspace 'x'");
        command.Client.Read = new ReadRejected(RejectionReason.UnknownKeyspace, "there is no keyspace 'x'");
        command.Client.WatchEndsWith = command.Client.ScanEndsWith = new(RejectionReason.UnknownKeyspace, "there is no keyspace 'x'");
        using var folder = new TemporaryFolder();
        var file = folder.File("a.csv", "id\n1\n");
        foreach (var arguments in new string[][]
        {
            ["put", "k", "v"], ["get", "k"], ["delete", "k"], ["delete", "--prefix", "k", "--yes"], ["cas", "k", "v", "--expect-absent"], ["add", "k", "1"], ["batch", "--then", "put k v"],
            ["scan"], ["watch", "k"], ["load", file, "--key", "id"],
            ["bench", "put", "--keys", "1"],
        })
        {
            var (exitCode, _, error) = await command.RunAsync(arguments);
            Assert.Equal((3, arguments[0]), (exitCode, arguments[0]));
            Assert.Contains("rejected: there is no keyspace 'x' (unknownKeyspace)", error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_file_that_is_not_there_reads_the_same_in_all_commands()
    {
        foreach (var arguments in new string[][] { ["load", "none.csv", "--key", "id"], ["batch", "none.csv"], ["demo", "--load", "none.csv", "--key", "id"] })
        {
            Assert.Equal((65, "", $"multidc: file none.csv does not exist{Environment.NewLine}"), await command.RunAsync(arguments));
        }
    }

    [Fact]
    public async Task A_demo_whose_history_cannot_be_written_does_not_begin()
    {
        using var folder = new TemporaryFolder();
        var (exitCode, _, error) = await command.RunAsync(
            "demo", "--load", folder.File("a.csv", "id\n1\n"), "--key", "id", "--data", Path.Combine(folder.Path, "data"), "--history", Path.Combine(folder.Path, "none", "history"));
        Assert.Equal(73, exitCode);
        Assert.Contains("--history: ", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_fits_a_page_when_no_terminal_tells_how_wide_it_is()
    {
        foreach (var arguments in new string[][] { [], ["load"], ["batch"], ["drill"], ["keyspace", "create"], ["demo"] })
        {
            var (_, help, _) = await command.RunAsync([.. arguments, "--help"]);
            Assert.All(help.Split('\n'), static line => Assert.InRange(line.TrimEnd().Length, 0, 100));
        }
    }

    [Fact]
    public void Only_lines_that_end_within_a_sentence_are_joined() =>
        Assert.Equal("One sentence over lines.\nAnother:\n  a  table\n  b  of two", CommandLine.FilledHelp.Fill("One sentence\nover\nlines.\nAnother:\n  a  table\n  b  of two").ReplaceLineEndings("\n"));

    [Fact]
    public async Task The_help_tells_every_exit_code()
    {
        var (exitCode, help, _) = await command.RunAsync("--help");

        Assert.Equal(0, exitCode);
        Assert.All(Enum.GetValues<ExitCode>(), code => Assert.Matches($@"\n\s+{(int)code}\s", help));
        Assert.Equal((2, help, ""), await command.RunAsync());
    }
}
