using System.Text;
using MultiDc.CommandLine.Loading;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Loading;

/// <summary>What <c>multidc export</c> prints, and that <c>multidc load</c> takes exactly that back.</summary>
public sealed class SpreadsheetTextTests : IDisposable
{
    private static readonly (string Key, string Value)[] Table =
    [
        ("a", "=HYPERLINK(\"http://example.com\",\"x\")"),
        ("+49 30 1", "-2+3"),
        ("@b", "'=1"),
        ("c", "''plain, \"quoted\"\r\nand  spaced  "),
        ("d", ""),
        ("e", "{\"name\":\"Café\"}"),
        ("f", "\t=1"),
        ("g", "\uFF1D1"),
        ("h", "007"),
    ];

    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("csv")]
    [InlineData("jsonl")]
    public Task Load_takes_back_what_export_prints(string format) => ExpectBackAsync(format, Table);

    [Theory]
    [InlineData("csv")]
    [InlineData("jsonl")]
    public Task Load_takes_back_the_longest_keys_and_values(string format) => ExpectBackAsync(format,
    [
        ("=".PadRight(KeyLimits.MaxKeyBytes, 'k'), "=".PadRight(KeyLimits.MaxValueBytes, 'v')),
        ("quotes", new string('"', KeyLimits.MaxValueBytes)),
        ("escaped in JSON", new string('\u0001', KeyLimits.MaxValueBytes)),
    ]);

    [Fact]
    public async Task No_text_is_a_formula_in_a_spreadsheet()
    {
        var run = new CommandRun(new());
        run.Client.Entries.AddRange(Table.Select(static row =>
            new KeyValueEntry(Encoding.UTF8.GetBytes(row.Key), Encoding.UTF8.GetBytes(row.Value), new(1), new(1), 1)));
        await run.RunAsync("export");

        var lines = Encoding.UTF8.GetString(run.RawOut);
        Assert.StartsWith(
            "\uFEFF\"key\",\"value\",\"multidc.expires\"\r\n\"a\",\"'=HYPERLINK(\"\"http://example.com\"\",\"\"x\"\")\",\"\"\r\n",
            lines, StringComparison.Ordinal);
        Assert.DoesNotMatch("(?<=[\",])\"?[=+@\\-\t\uFF1D]", lines.Replace("\"\"", "", StringComparison.Ordinal));
    }

    [Fact]
    public void Protection_is_undone_exactly()
    {
        foreach (var text in Table.SelectMany(static row => new[] { row.Key, row.Value }).Concat(["'", "''", "''=", "'a", "="]))
        {
            Assert.Equal(text, Unprotect(Protect(text)));
        }
    }

    [Theory]
    [InlineData("-54", "-54")]
    [InlineData("-0.50", "-0.50")]
    [InlineData("'-54", "''-54")]
    [InlineData("-54\n", "'-54\n")]
    [InlineData("-5-4", "'-5-4")]
    [InlineData("+54", "'+54")]
    public void Only_a_negative_number_stays_a_number(string text, string exported)
    {
        Assert.Equal(exported, Protect(text));
        Assert.Equal(text, Unprotect(exported));
    }

    [Fact]
    public async Task What_is_not_text_is_named_and_left_out()
    {
        var run = new CommandRun(new());
        run.Client.Entries.Add(new("logo"u8.ToArray(), new byte[] { 0xFF }, new(1), new(1), 1));
        run.Client.Entries.Add(new("z"u8.ToArray(), "1"u8.ToArray(), new(1), new(1), 1));

        var (exitCode, _, error) = await run.RunAsync("export", "--format", "jsonl");

        Assert.Equal(65, exitCode);
        Assert.Equal(
            "'logo' is left out: it is not text\nmultidc: 1 key left out, because CSV and JSON have only text\n",
            error.ReplaceLineEndings("\n"));
        Assert.Equal("{\"key\":\"z\",\"value\":\"1\"}\n", Encoding.UTF8.GetString(run.RawOut).ReplaceLineEndings("\n"));
    }

    [Fact]
    public async Task A_missing_value_column_is_named()
    {
        var file = folder.File("a.csv", "key,v\n1,a\n");
        var (exitCode, _, error) = await new CommandRun(new()).RunAsync("load", file, "--key", "key", "--value", "value");
        Assert.Equal(65, exitCode);
        Assert.StartsWith($"{file}:2: has no value column 'value'", error, StringComparison.Ordinal);
    }

    private static string Protect(string text) => Encoding.UTF8.GetString(SpreadsheetText.Protect(Encoding.UTF8.GetBytes(text)));

    private static string Unprotect(string text) => Encoding.UTF8.GetString(SpreadsheetText.Unprotect(Encoding.UTF8.GetBytes(text)));

    private async Task ExpectBackAsync(string format, (string Key, string Value)[] table)
    {
        var from = new CommandRun(new());
        from.Client.Entries.AddRange(table.Select(static (row, i) =>
            new KeyValueEntry(Encoding.UTF8.GetBytes(row.Key), Encoding.UTF8.GetBytes(row.Value), new(1), new((ulong)i), 1)));
        var exported = await from.RunAsync("export", "--format", format);
        Assert.Equal((0, ""), (exported.ExitCode, exported.Error));

        var to = new CommandRun(new());
        var file = folder.File($"table.{format}", from.RawOut);
        var loaded = await to.RunAsync("load", file, "--key", "key", "--value", "value");
        Assert.True(loaded.ExitCode == 0, loaded.Error);
        Assert.Equal(table.Select(static row => $"put default {row.Key} {row.Value}").Order(), to.Client.BatchedPuts.Order());
    }
}
