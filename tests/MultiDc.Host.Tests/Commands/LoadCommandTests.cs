using System.Collections.Concurrent;

namespace MultiDc.Host.Tests.Commands;

[Trait("Tier", "quick")]
public sealed class LoadCommandTests : IDisposable
{
    private readonly CommandRun command = new(new());
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public async Task A_bad_line_stops_before_anything_is_loaded()
    {
        var file = folder.File("a.csv", "id,v\n1,a\n2\n3,c\n");
        var (exitCode, output, error) = await command.RunAsync("load", file, "--key", "id");

        Assert.Equal(65, exitCode);
        Assert.Empty(output);
        Assert.Equal($"{file}:3: has 1 column; the header has 2\nmultidc: nothing was loaded: {file} has 1 bad line, shown above; --on-bad-line skip loads the others\n", error.ReplaceLineEndings("\n"));
        Assert.Empty(command.Client.Asked);
        Assert.Null(command.Topology);
    }

    [Fact]
    public async Task Bad_lines_can_be_skipped()
    {
        var file = folder.File("a.csv", "id,v\n1,a\n2\n3,c\n");
        var (exitCode, output, error) = await command.RunAsync("load", file, "--key", "id", "--on-bad-line", "skip", "--keyspace", "people");

        Assert.Equal(0, exitCode);
        Assert.StartsWith("2 rows loaded, 1 bad line skipped (line 3) in ", output, StringComparison.Ordinal);
        Assert.Equal($"{file}:3: has 1 column; the header has 2\n", error.ReplaceLineEndings("\n"));
        Assert.Equal(["""put people 1 {"id":"1","v":"a"}""", """put people 3 {"id":"3","v":"c"}"""], command.Client.BatchedPuts.Order());
    }

    [Theory]
    [InlineData("stop")]
    [InlineData("skip")]
    public async Task Nothing_can_be_skipped_in_a_file_without_a_key_column(string onBadLine)
    {
        var file = folder.File("a.csv", "no,v\n1,a\n");
        var (exitCode, _, error) = await command.RunAsync("load", file, "--key", "id", "--on-bad-line", onBadLine);

        Assert.Equal(65, exitCode);
        Assert.StartsWith($"{file}:1: there is no key column 'id'; there are 'no', 'v'", error, StringComparison.Ordinal);
        Assert.Null(command.Topology);
    }

    [Fact]
    public async Task A_file_that_cannot_be_read_to_its_end_is_not_done()
    {
        var (exitCode, output, _) = await command.RunAsync("load", folder.File("a.csv", "id,v\n1,a\n2,\"b\n"), "--key", "id", "--on-bad-line", "skip");

        Assert.Equal(65, exitCode);
        Assert.StartsWith("1 row loaded, 1 bad line skipped (line 3)", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_the_first_bad_lines_are_told()
    {
        var (_, _, error) = await command.RunAsync("load", folder.File("a.jsonl", string.Join('\n', Enumerable.Repeat("[]", 50))), "--key", "id");

        Assert.Equal(21, error.ReplaceLineEndings("\n").Count(static c => c == '\n'));
        Assert.Contains("has 50 bad lines, of which the first 20 are shown above", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_file_is_65() =>
        Assert.Equal((65, "", $"multidc: file none.csv does not exist{Environment.NewLine}"), await command.RunAsync("load", "none.csv", "--key", "id"));

    [Theory]
    [InlineData("stop")]
    [InlineData("skip")]
    public async Task A_named_pipe_and_standard_input_are_read_once(string onBadLine)
    {
        const string Rows = "id,v\n1,a\n2,b\n";
        string[] asked = ["""put default 1 {"id":"1","v":"a"}""", """put default 2 {"id":"2","v":"b"}"""];
        command.Input = Rows;
        command.InputIsPipe = true;
        Assert.Equal(0, (await command.RunAsync("load", "-", "--key", "id", "--on-bad-line", onBadLine)).ExitCode);
        Assert.Equal(asked, command.Client.BatchedPuts.Order());
        if (OperatingSystem.IsWindows())
        {
            return; // which has no named pipes among its files
        }

        command.Client.BatchedPuts.Clear();
        var pipe = Path.Combine(folder.Path, "pipe");
        (await new TestProcess("mkfifo", pipe).RunAsync()).EnsureSuccess();

        // Both wait for each other when they open it.
        var writing = Task.Run(() => File.WriteAllText(pipe, Rows));
        Assert.Equal(0, (await command.RunAsync("load", pipe, "--key", "id", "--on-bad-line", onBadLine)).ExitCode);
        await writing;
        Assert.Equal(asked, command.Client.BatchedPuts.Order());
    }

    [Fact]
    public async Task Ctrl_C_ends_a_wait_for_a_pipe()
    {
        using var interrupt = new CancellationTokenSource();
        using var silent = new SilentStream(interrupt.Cancel);
        command.InputStream = silent;
        Assert.Equal(130, (await command.RunAsync(interrupt.Token, "load", "-", "--key", "id")).ExitCode);
        silent.End();
    }

    [Fact]
    public async Task What_was_not_as_usual_is_told()
    {
        var (_, _, error) = await command.RunAsync("load", folder.File("a.csv", "List\nID;v\n1;a\n"), "--key", "id");
        Assert.Equal($"{folder.Path}/a.csv is read with columns separated by ';' and the header on line 2 and the key column 'ID'\n", error.ReplaceLineEndings("\n"));
    }

    [Fact]
    public async Task Many_skipped_lines_are_told_as_ranges()
    {
        var lines = string.Concat(Enumerable.Range(2, 40).Select(static line => line is < 5 or > 20 && line % 3 > 0 ? "1,2,3\n" : "1,2\n"));
        var (_, output, _) = await command.RunAsync("load", folder.File("a.csv", "id,v\n" + lines), "--key", "id", "--on-bad-line", "skip");
        Assert.Contains("16 bad lines skipped (lines 2, 4, 22 to 23, 25 to 26, 28 to 29, 31 to 32, 34 to 35, 37 to 38, 40 to 41)", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dry_run_prints_what_would_be_written_and_asks_nobody()
    {
        var file = folder.File("a.csv", "id,v\n\"a\nb\",1\n");
        Assert.Equal((0, "$'a\\nb'\t{\"id\":\"a\\nb\",\"v\":\"1\"}\n", ""), await command.RunAsync("load", file, "--key", "id", "--dry-run"));
        Assert.Contains("\"line\":2", (await command.RunAsync("load", file, "--key", "id", "--dry-run", "--json")).Out, StringComparison.Ordinal);
        Assert.Null(command.Topology);
        Assert.Equal(65, (await command.RunAsync("load", folder.File("b.csv", "id\n1\n\"2\n"), "--key", "id", "--dry-run", "--on-bad-line", "skip")).ExitCode);
    }

    [Fact]
    public async Task Rows_of_one_key_are_written_in_the_order_of_a_pipe()
    {
        // Three keys, interleaved: whatever is written at once, each key's values must arrive in order.
        var rows = Enumerable.Range(0, 600).Select(static i => (Key: $"k{i % 3}", Number: i)).ToArray();
        command.Input = "id,n\n" + string.Join('\n', rows.Select(static r => $"{r.Key},{r.Number}"));
        command.InputIsPipe = true;
        var (exitCode, _, _) = await command.RunAsync("load", "-", "--key", "id", "--concurrency", "8", "--on-bad-line", "skip");

        Assert.Equal(0, exitCode);
        foreach (var key in rows.GroupBy(static r => r.Key))
        {
            Assert.Equal(
                key.Select(r => $"put default {r.Key} {{\"id\":\"{r.Key}\",\"n\":\"{r.Number}\"}}"),
                command.Client.BatchedPuts.Where(asked => asked.StartsWith($"put default {key.Key} ", StringComparison.Ordinal)));
        }
    }

    [Fact]
    public async Task No_more_rows_are_under_way_than_allowed_and_that_many_are()
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        command.Client.Gate = gate.Task;
        command.Client.WhenUnderWay(3, gate.SetResult);
        var file = folder.File("a.csv", "id\n" + string.Join('\n', Enumerable.Range(0, 2000)));
        var (exitCode, _, _) = await command.RunAsync("load", file, "--key", "id", "--concurrency", "3");

        Assert.Equal(0, exitCode);
        Assert.Equal(2000, command.Client.BatchedPuts.Count);
        Assert.Equal(3, command.Client.MostUnderWay);
    }

    [Theory]
    [InlineData(RejectionReason.UnknownKeyspace, 3)]
    [InlineData(RejectionReason.Unavailable, 5)]
    [InlineData(null, 4)]
    public async Task The_first_row_that_fails_stops_the_load(RejectionReason? reason, int expected)
    {
        command.Client.Write = key => key == "3" ? reason is { } why ? new Rejected(why, "because") : new Unknown("because") : new Applied(new(1));
        var file = folder.File("a.csv", "id\n" + string.Join('\n', Enumerable.Range(1, 1000)));
        var (exitCode, output, error) = await command.RunAsync("load", file, "--key", "id", "--concurrency", "1");

        Assert.Equal(expected, exitCode);
        Assert.StartsWith($"2 rows loaded, 1 {(reason is null ? "unknown" : "rejected")}, 997 not tried in ", output, StringComparison.Ordinal);
        var how = reason switch
        {
            RejectionReason.UnknownKeyspace => "rejected: because (unknownKeyspace)",
            RejectionReason.Unavailable => "unavailable: because (unavailable)",
            _ => "unknown whether it happened: because",
        };
        Assert.Equal($"{file}:4: key '3' was not loaded: {how}{Environment.NewLine}", error);
    }

    [Fact]
    public async Task An_interrupted_load_tells_what_it_did()
    {
        using var interrupt = new CancellationTokenSource();
        var asked = new ConcurrentQueue<string>();
        command.Client.Write = key =>
        {
            asked.Enqueue(key);
            if (key == "3")
            {
                interrupt.Cancel();
            }

            return new Applied(new(1));
        };
        var file = folder.File("a.csv", "id\n" + string.Join('\n', Enumerable.Range(1, 100)));
        var (exitCode, output, error) = await command.RunAsync(interrupt.Token, "load", file, "--key", "id", "--concurrency", "1");

        Assert.Equal(130, exitCode);
        Assert.StartsWith("3 rows loaded, 97 not tried in ", output, StringComparison.Ordinal);
        Assert.Contains("interrupted", error, StringComparison.Ordinal);
    }

    /// <summary>A pipe that nobody writes to.</summary>
    private sealed class SilentStream(Action onRead) : MemoryStream
    {
        private readonly ManualResetEventSlim ended = new();

        public override bool CanSeek => false;

        public void End() => ended.Set();

        public override int Read(byte[] buffer, int offset, int count)
        {
            onRead();
            ended.Wait();
            return 0;
        }
    }
}
