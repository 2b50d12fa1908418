using System.Text;

namespace MultiDc.Host.Tests.Commands;

/// <summary>The options <c>--snapshot</c> and <c>--may-pause-writes</c> of <c>scan</c> and <c>export</c>.</summary>
public sealed class SnapshotCommandTests
{
    private readonly CommandRun run = new(new());

    public SnapshotCommandTests() => run.Client.Entries.Add(new("a/1"u8.ToArray(), "5"u8.ToArray(), new(1), new(1), 1));

    [Fact]
    public async Task A_scan_prints_the_entries_and_then_the_token()
    {
        var token = WatchToken.OfAllShards("bank", [new(5), new(6)]);
        var (exitCode, output, error) = await run.RunAsync("scan", "a/", "-k", "bank", "--snapshot");
        Assert.Equal((0, "a/1\t5", $"watch later changes with --from {token}"), (exitCode, output.TrimEnd(), error.TrimEnd()));

        (_, output, _) = await run.RunAsync("scan", "a/", "-k", "bank", "--snapshot", "--may-pause-writes", "--json");
        Assert.EndsWith($"{{\"token\":\"{token}\"}}", output.TrimEnd(), StringComparison.Ordinal);
        Assert.Equal(["snapshot bank 'a/'", "snapshot bank 'a/' may pause"], run.Client.Asked);
    }

    [Fact]
    public async Task An_export_has_only_the_entries()
    {
        var (exitCode, _, _) = await run.RunAsync("export", "a/", "--format", "jsonl", "--snapshot", "--may-pause-writes");

        Assert.Equal((0, """{"key":"a/1","value":"5"}"""), (exitCode, Encoding.UTF8.GetString(run.RawOut).TrimEnd()));
        Assert.Equal(["snapshot default 'a/' may pause"], run.Client.Asked);
    }

    [Theory]
    [InlineData("scan", RejectionReason.Overloaded, 5)]
    [InlineData("export", RejectionReason.Overloaded, 5)]
    [InlineData("scan", RejectionReason.LimitReached, 3)]
    public async Task A_refusal_is_shown_with_its_exit_code(string command, RejectionReason reason, int expected)
    {
        run.Client.ScanEndsWith = new(reason, "the explanation");
        var (exitCode, output, error) = await run.RunAsync(command, "--snapshot");

        Assert.Equal((expected, ""), (exitCode, output));
        Assert.Contains("the explanation", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("scan --may-pause-writes", "requires --snapshot")]
    [InlineData("export --may-pause-writes", "requires --snapshot")]
    [InlineData("scan --snapshot --limit 5", "cannot be combined with --limit")]
    public async Task Options_that_do_not_fit_together_are_refused(string line, string problem)
    {
        var (exitCode, _, error) = await run.RunAsync(line.Split(' '));

        Assert.Equal(2, exitCode);
        Assert.Contains(problem, error, StringComparison.Ordinal);
        Assert.Empty(run.Client.Asked);
    }
}
