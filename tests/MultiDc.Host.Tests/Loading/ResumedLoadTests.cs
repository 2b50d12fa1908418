using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Loading;
using MultiDc.Host.Backups;
using MultiDc.Host.Tests.Commands;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Loading;

public sealed class ResumedLoadTests : IDisposable
{
    private static readonly string Rows = "key,value\n" + string.Concat(Enumerable.Range(0, 1000).Select(static i => $"k{i},{i}\n"));

    private readonly TemporaryFolder folder = new();
    private readonly InMemoryMultiDc memory = new();
    private readonly FakeTimeProvider time = new();
    private readonly InterceptedClient client;
    private readonly CommandRun command;

    public ResumedLoadTests()
    {
        memory.Client.CreateKeyspaceAsync("rows", 2).GetAwaiter().GetResult();
        client = InterceptedClient.Around(memory.Client);
        command = new(new()) { OtherClient = client.Proxy, Input = Rows, InputIsPipe = true, Time = time };
        command.Variables["XDG_STATE_HOME"] = folder.Path;
    }

    private string[] Checkpoints => [.. Directory.GetFiles(folder.Path, "*", SearchOption.AllDirectories).Where(IsCheckpoint)];

    public void Dispose()
    {
        memory.Dispose();
        folder.Dispose();
    }

    [Theory]
    [InlineData("stop")]
    [InlineData("skip")]
    public async Task A_load_goes_on_where_it_has_failed(string onBadLine)
    {
        await FailAsync("--on-bad-line", onBadLine, "--resume");
        var (exitCode, output, _) = await LoadAsync("--on-bad-line", onBadLine, "--resume", "--json");

        var json = System.Text.Json.Nodes.JsonNode.Parse(output)!;
        Assert.Equal((0, 1000), (exitCode, (int)json["loaded"]! + (int)json["loadedBefore"]!));
        Assert.InRange((int)json["loadedBefore"]!, 500, 900);
        Assert.Equal(1000, await memory.Client.ScanAsync("rows", "").CountAsync());
        Assert.Empty(Checkpoints);
    }

    [Fact]
    public async Task A_load_that_cannot_look_for_its_checkpoint_does_not_begin_again()
    {
        var silent = new FakeClient { Keyspaces = null };
        var (exitCode, _, _) = await new CommandRun(silent) { Input = Rows }.RunAsync("load", "-", "--key", "key", "--resume");
        Assert.Equal((int)ExitCode.Unavailable, exitCode);
        Assert.Empty(silent.BatchedPuts);
    }

    [Fact]
    public async Task A_running_load_has_a_checkpoint_for_a_kill()
    {
        At900(async _ =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await Testing.Cluster.Poll.UntilAsync(
                "a checkpoint", () => Task.FromResult(Checkpoints.Length), static count => count == 1, static count => $"{count}",
                TimeSpan.FromMinutes(1));
            throw new CommandException(ExitCode.Cancelled, "killed");
        });
        await LoadAsync();
        At900(static send => send());

        Assert.StartsWith("Going on after ", (await LoadAsync("--resume")).Error, StringComparison.Ordinal);
        Assert.Equal(1000, await memory.Client.ScanAsync("rows", "").CountAsync());
    }

    [Theory]
    [InlineData("first rows")]
    [InlineData("last rows")]
    [InlineData("keyspace")]
    [InlineData("system")]
    [InlineData("keys")]
    [InlineData("checkpoint")]
    [InlineData("another load")]
    [InlineData("no --resume")]
    public async Task No_row_is_left_out_if_something_has_changed(string what)
    {
        await FailAsync();
        using var other = new InMemoryMultiDc(new FakeTimeProvider(DateTimeOffset.UtcNow.AddYears(1)));
        switch (what)
        {
            case "first rows" or "last rows":
                command.Input = Rows.Replace(what == "first rows" ? ",111\n" : ",999\n", ",new\n", StringComparison.Ordinal);
                break;
            case "keyspace":
                await CreateAgainAsync();
                await memory.Client.PutAsync("rows", "k0", "0");
                break;
            case "system":
                command.OtherClient = other.Client;
                await other.Client.CreateKeyspaceAsync("rows", 2);
                await other.Client.PutAsync("rows", "k0", "0");
                break;
            case "keys":
                await memory.Client.DeleteAsync("rows", "k0");
                break;
            case "checkpoint":
                await File.WriteAllTextAsync(Checkpoints[0], "1 999" + (await File.ReadAllTextAsync(Checkpoints[0]))[5..]);
                break;
            case "another load":
                await command.RunAsync("load", folder.File("other.csv", "key\nk5\n"), "--key", "key", "-k", "rows");
                break;
        }

        var (_, output, _) = await LoadAsync(what == "no --resume" ? [] : ["--resume"]);
        Assert.StartsWith("1000 rows loaded in ", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_load_does_not_go_on_in_a_new_keyspace_of_the_same_name()
    {
        var writes = 0;
        command.OtherClient = memory.Client;
        memory.Faults.OnWrite = (_, _) =>
        {
            if (++writes == 3)
            {
                CreateAgainAsync().GetAwaiter().GetResult();
            }

            return null;
        };
        Assert.Equal(3, (await LoadAsync()).ExitCode);
        Assert.Equal(0, await memory.Client.ScanAsync("rows", "").CountAsync());
    }

    [Fact]
    public async Task Batches_exceed_a_quota_only_a_little()
    {
        await memory.Client.DropKeyspaceAsync("rows");
        await memory.Client.CreateKeyspaceAsync(new KeyspaceDescriptor("rows", 1, default) { MaxShardBytes = 160 });
        Assert.Equal(3, (await LoadAsync()).ExitCode);
        Assert.InRange(await memory.Client.ScanAsync("rows", "").CountAsync(), 36, 38);
    }

    [Fact]
    [Trait("Check", "true")]
    public void The_checkpoint_keeps_its_format_and_no_damage_changes_its_count()
    {
        var digest = new RowDigest();
        digest.Add(new(2, "key", "value"));
        var target = LoadCheckpoint.TargetOf(new("orders", 8, default) { FirstIndex = 7 }, "");
        var checkpoint = new LoadCheckpoint(folder.Path, target, digest, Assert.Fail);
        checkpoint.Save(12345);
        var path = Assert.Single(Checkpoints);
        var saved = File.ReadAllBytes(path);
        Assert.Equal(
            File.ReadAllText(Repository.PathOf("tests", "MultiDc.Host.Tests", "Loading", "Golden", "checkpoint.txt")),
            $"{Path.GetFileName(path)}\n{File.ReadAllText(path)}");

        var random = new Random(1);
        for (var at = 0; at < saved.Length; at++)
        {
            File.WriteAllBytes(path, saved[..at]);
            Assert.Equal(0, checkpoint.Read());
            File.WriteAllBytes(path, [.. saved[..at], (byte)(saved[at] ^ random.Next(1, 8)), .. saved[(at + 1)..]]);
            Assert.Equal(0, checkpoint.Read());
        }
    }

    [Fact]
    public void Without_a_terminal_a_long_run_logs_its_progress()
    {
        using var log = new StringWriter { NewLine = "\n" };
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = TextWriter.Null, Error = log, ErrorIsTerminal = false, WorkingFolder = folder.Path, Time = time,
        };
        var load = new LoadProgress(surroundings, TimeSpan.Zero) { IsLogged = true };
        var restore = new ProgressLine(surroundings) { IsLogged = true };
        for (var second = 0; second < 15; second++, time.Advance(TimeSpan.FromSeconds(1)))
        {
            load.Show(second, 15, "loaded");
            restore.Report(new(Backup.BackupStep.Writing, "orders", second, 0) { SameKeys = 7 });
        }

        Assert.Equal("10 of 15 rows loaded\norders: 10 keys written, 7 were the same already\n", log.ToString());
    }

    private static bool IsCheckpoint(string path) => !Path.HasExtension(path);

    private async Task CreateAgainAsync()
    {
        Assert.IsAssignableFrom<Applied>(await memory.Client.DropKeyspaceAsync("rows"));
        Assert.IsAssignableFrom<Applied>(await memory.Client.CreateKeyspaceAsync("rows", 2));
    }

    private void At900(Func<Func<Task<WriteResult>>, Task<WriteResult>> write) =>
        client.OnBatch = (batch, send) => batch.Then.Any(static put => put.Key.Span.SequenceEqual("k900"u8)) ? write(send) : send();

    private async Task FailAsync(params string[] options)
    {
        At900(static _ => Task.FromResult<WriteResult>(new Rejected(RejectionReason.AccessDenied, "not this prefix")));
        var (exitCode, _, error) = await LoadAsync(options);
        Assert.Equal(3, exitCode);
        Assert.Contains("standard input:902: key 'k900' was not loaded: rejected: not this prefix", error, StringComparison.Ordinal);
        Assert.Contains("rerun the command with --resume", error, StringComparison.Ordinal);
        At900(static send => send());
    }

    private Task<(int ExitCode, string Out, string Error)> LoadAsync(params string[] options) =>
        command.RunAsync(["load", "-", "-k", "rows", "--key", "key", "--value", "value", "--concurrency", "1", .. options]);
}
