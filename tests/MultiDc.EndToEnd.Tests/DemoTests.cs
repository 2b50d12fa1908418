using MultiDc.Linearizability;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests;

/// <summary>The demo with real processes, real stores and a real kill -9, and its history judged once more from the file alone.</summary>
public sealed class DemoTests(ITestOutputHelper output)
{
    private const int Rows = 500;

    [Fact]
    public async Task A_datacenter_is_killed_and_revived_and_nothing_is_lost_or_stale()
    {
        var folder = new TemporaryFolder();
        var run = await DemoAsync(folder, "--kills", "1", "--seconds", "8", "--increments", "300", "--secure");

        Assert.Contains("all connections are encrypted", run.All, StringComparison.Ordinal);
        Assert.Contains("kill -9 of", run.All, StringComparison.Ordinal);
        Assert.Contains("is back and has caught up", run.All, StringComparison.Ordinal);
        Assert.Contains("writes to registers paused for", run.All, StringComparison.Ordinal);

        // The client in the killed datacenter loses the write that it had sent, but not all that follow.
        Assert.Matches("registers +[1-9][0-9,]* operations on 24 keys: .*, [0-9] unknown; linearizable, durable", run.All);
        Assert.Contains("300 of 300 increments, exactly", run.All, StringComparison.Ordinal);
        Assert.Contains("VERDICT      no violation", run.All, StringComparison.Ordinal);
        Assert.Equal(0, run.ExitCode);

        using var history = File.OpenRead(folder.File("history.ndjson"));
        var operations = HistoryReader.Read(history).ToList();
        Assert.True(operations.Count > Rows * 2, $"{operations.Count} operations");
        Assert.IsType<Linearizable>(LinearizabilityChecker.Check(operations));
        folder.Dispose();
    }

    [Fact]
    public async Task The_verdict_notices_reads_without_ReadIndex()
    {
        var folder = new TemporaryFolder();
        var run = await HostProcess.RunAsync(
            "demo", "--data", folder.File("data"), "--kills", "0", "--seconds", "8", "--increments", "100",
            "--break", "reads-without-read-index");
        output.WriteLine(run.All);

        // Without a file, it brings its own rows.
        Assert.Contains("loaded 30,000 rows", run.All, StringComparison.Ordinal);
        Assert.Contains("linearizable NO", run.All, StringComparison.Ordinal);
        Assert.Contains("VERDICT      VIOLATION", run.All, StringComparison.Ordinal);
        Assert.Equal(6, run.ExitCode);
        folder.Dispose();
    }

    [Fact]
    public async Task A_bad_line_is_named_and_nothing_is_started()
    {
        var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("rows.csv"), "id,name\n1,one\n2\n");
        var run = await HostProcess.RunAsync("demo", "--load", folder.File("rows.csv"), "--key", "id", "--data", folder.File("data"));

        output.WriteLine(run.All);
        Assert.Contains("line 3", run.All, StringComparison.Ordinal);
        Assert.Equal(65, run.ExitCode);
        Assert.False(Directory.Exists(folder.File("data")));
        folder.Dispose();
    }

    private async Task<ProcessResult> DemoAsync(TemporaryFolder folder, params string[] arguments)
    {
        await File.WriteAllLinesAsync(folder.File("rows.csv"), Enumerable.Range(1, Rows).Select(static i => $"{i},name {i}").Prepend("id,name"));
        var run = await HostProcess.RunAsync(
            ["demo", "--load", folder.File("rows.csv"), "--key", "id", "--data", folder.File("data"), "--history", folder.File("history.ndjson"), .. arguments]);
        output.WriteLine(run.All);
        return run;
    }
}
