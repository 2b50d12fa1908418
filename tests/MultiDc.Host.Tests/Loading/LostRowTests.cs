using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.CommandLine.Loading;
using MultiDc.Grains;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Loading;

/// <summary><c>load</c> and <c>export</c> lose neither rows nor times to live.</summary>
[Trait("Tier", "quick")]
public sealed class LostRowTests : IDisposable
{
    private const string Rows = "id,v\na,first\nb,same\na,last\nb,same\n";

    private readonly FakeTimeProvider time = new(new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly InMemoryMultiDc store;
    private readonly CommandRun command;

    public LostRowTests()
    {
        store = new(time);
        command = new(new()) { OtherClient = store.Client, Time = time };
    }

    private MultiDcKeyspace Keyspace => store.Client.Keyspace("default");

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData(Rows, false, "input:2: has the same key 'a' as a later, different row on line 4")]
    [InlineData(Rows, true, "input:2: has the same key 'a' as a later, different row on line 4")]
    [InlineData("""[{"id":"b"},{"id":"a","v":1},{"id":"a","v":2}]""", false, "input:1: has the same key 'a'")]
    public async Task Different_rows_with_one_key_stop_the_load(string input, bool isPipe, string message)
    {
        (command.Input, command.InputIsPipe) = (input, isPipe);

        var (exitCode, _, error) = await command.RunAsync("load", "-", "--key", "id");

        Assert.Equal((65, 0), (exitCode, await Keyspace.CountAsync("")));
        Assert.Contains(message, error, StringComparison.Ordinal);
        Assert.Contains("has 1 bad line", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Skipping_keeps_the_last_row_and_reports_the_others(bool isPipe)
    {
        (command.Input, command.InputIsPipe) = (Rows, isPipe);

        var (exitCode, output, error) = await command.RunAsync("load", "-", "--key", "id", "--value", "v", "--on-bad-line", "skip");

        Assert.Equal((0, "last", "same"), (exitCode, await Keyspace.GetStringAsync("a"), await Keyspace.GetStringAsync("b")));
        Assert.StartsWith("3 rows loaded, 1 bad line skipped", output, StringComparison.Ordinal);
        Assert.Matches("^standard input:2: .* on line 4\\s*$", error);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(100)]
    [InlineData(5000)]
    public void The_replaced_rows_are_found_however_few_fit_into_memory(int runLength)
    {
        var random = new Random(runLength);
        Row[] rows = [.. Enumerable.Range(1, 1000).Select(line => new Row(line, $"k{random.Next(400)}", $"{random.Next(2)}"))];
        var last = rows.GroupBy(static row => row.Key).ToDictionary(static same => same.Key, static same => same.Last().ValueJson);
        using var conflicts = new KeyConflicts(runLength);

        Assert.Equal(rows, conflicts.Observe(rows).ToArray());
        conflicts.Complete();

        Assert.Equal(
            rows.Where(row => row.ValueJson != last[row.Key]).Select(static row => row.LineNumber),
            conflicts.Mark(rows).OfType<RowProblem>().Select(static problem => problem.LineNumber));
    }

    [Theory]
    [InlineData("csv")]
    [InlineData("jsonl")]
    public async Task Keys_expire_when_they_would_have_without_the_export(string format)
    {
        await store.Client.CreateKeyspaceAsync("source", 3);
        var source = store.Client.Keyspace("source");
        await source.PutAsync("permanent", "v");
        foreach (var hours in Enumerable.Range(1, 20))
        {
            await source.PutAsync($"{hours:D2}", "v", new TimeToLive(TimeSpan.FromHours(hours)));
        }

        time.Advance(TimeSpan.FromMinutes(20));
        Assert.Equal(0, (await command.RunAsync("export", "-k", "source", "--format", format)).ExitCode);
        time.Advance(TimeSpan.FromMinutes(70));
        using var exported = new MemoryStream(command.RawOut);
        command.InputStream = exported;
        var (exitCode, output, error) = await command.RunAsync("load", "-", "--key", "key", "--value", "value");

        Assert.True(exitCode == 0, error);
        Assert.StartsWith("20 rows loaded, 1 expired", output, StringComparison.Ordinal);
        for (var left = 20; left > 0; left--)
        {
            Assert.Equal((left, left), (await source.CountAsync(""), await Keyspace.CountAsync("")));
            time.Advance(TimeSpan.FromHours(1));
        }

        Assert.Equal("permanent", (await Keyspace.ScanAsync("").SingleAsync()).KeyText());
    }

    [Theory]
    [InlineData("csv")]
    [InlineData("jsonl")]
    public async Task Loading_an_export_takes_nothing_from_running_processes(string format)
    {
        string[] held = ["multidc.lock/{job}", "shop/owners/{cart/ada}", "leader"];
        await Keyspace.PutAsync("fleet/owners/{42}", "ada");
        await HoldAllAsync("1:{}");
        Assert.Equal(0, (await command.RunAsync("export", "--format", format)).ExitCode);
        await HoldAllAsync("1:{\"later\":1}");
        await Keyspace.DeleteAsync("fleet/owners/{42}");
        using var exported = new MemoryStream(command.RawOut);
        command.InputStream = exported;

        var (exitCode, output, error) = await command.RunAsync("load", "-", "--key", "key", "--value", "value");

        Assert.True(exitCode == 0, error);
        var values = await Task.WhenAll(held.Select(key => Keyspace.GetStringAsync(key)));
        Assert.All(values, static one => Assert.Equal("1:{\"later\":1}", one));
        Assert.Equal("ada", await Keyspace.GetStringAsync("fleet/owners/{42}"));
        Assert.StartsWith("1 row loaded, 3 left out as locks", output, StringComparison.Ordinal);

        async Task HoldAllAsync(string value)
        {
            await Task.WhenAll(Keyspace.PutAsync(held[0], value), Keyspace.PutAsync(held[1], value));
            var grant = new GrantLeaseOperation("leader"u8.ToArray(), TimeSpan.FromHours(1));
            var lease = Assert.IsAssignableFrom<Applied>(await store.Client.WriteAsync("default", grant)).LeaseOf();
            await Keyspace.WriteAsync((PutOperation)Do.Put("leader", value) with { Lease = lease });
        }
    }

    [Fact]
    public async Task An_export_keeps_its_spaces_after_a_spreadsheet_has_removed_the_quotes()
    {
        command.Input = "key;value;multidc.expires\r\na;  pad  ;\r\na ;other;\r\n";

        var (exitCode, _, error) = await command.RunAsync("load", "-", "--key", "key", "--value", "value");

        Assert.True(exitCode == 0, error);
        Assert.Equal(("  pad  ", "other"), (await Keyspace.GetStringAsync("a"), await Keyspace.GetStringAsync("a ")));
    }

    [Fact]
    public async Task An_export_without_its_value_column_gets_a_notice()
    {
        command.Input = "key,value,multidc.expires\na,v,\n";

        var (_, _, error) = await command.RunAsync("load", "-", "--key", "key", "--dry-run");

        Assert.Contains("--value value", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("key,value,expires\na,v,2001-01-01T00:00:00Z\n", 0, 1)]
    [InlineData("key,value,multidc.expires\na,v,1/2/2030\n", 65, 0)]
    public async Task Only_an_exact_time_in_the_column_of_an_export_lets_a_key_expire(string input, int exitCode, int keys)
    {
        command.Input = input;

        var ended = await command.RunAsync("load", "-", "--key", "key", "--value", "value");

        Assert.Equal((exitCode, keys), (ended.ExitCode, await Keyspace.CountAsync("")));
    }
}
