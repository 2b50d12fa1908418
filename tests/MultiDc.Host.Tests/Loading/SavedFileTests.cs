using System.Text;
using MultiDc.CommandLine.Loading;

namespace MultiDc.Host.Tests.Loading;

/// <summary>
/// One table as spreadsheets, editors, other programs and people save it: it is read as the clean file is, or refused with what helps.
/// </summary>
public sealed class SavedFileTests : IDisposable
{
    private const string CleanCsv = "sku,name,price\nA-1,Café,3.50\nA-2,\"Tea, green\",12.00\nA-3,Milk,0.99\n";
    private const string CleanJson = "{\"sku\":\"A-1\",\"name\":\"Café\"}\n{\"sku\":\"A-2\",\"name\":\"Tea, green\"}\n";

    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    public static TheoryData<string, string> TablesLikeTheCleanOne =>
        new()
        {
            { "Windows line ends", CleanCsv.ReplaceLineEndings("\r\n") },
            { "old Mac line ends", CleanCsv.ReplaceLineEndings("\r") },
            { "semicolons", "sku;name;price\nA-1;Café;3.50\nA-2;Tea, green;12.00\nA-3;Milk;0.99\n" },
            { "tabs", "sku\tname\tprice\nA-1\tCafé\t3.50\nA-2\tTea, green\t12.00\nA-3\tMilk\t0.99\n" },
            { "bars", "sku|name|price\nA-1|Café|3.50\nA-2|Tea, green|12.00\nA-3|Milk|0.99\n" },
            { "a space after each separator", "sku, name, price\nA-1, Café, 3.50\nA-2, \"Tea, green\", 12.00\nA-3, Milk, 0.99\n" },
            { "spaces around names", CleanCsv.Replace("sku,name,price", " sku , name , price ", StringComparison.Ordinal) },
            { "spaces around a value", CleanCsv.Replace("Milk", "  Milk\t", StringComparison.Ordinal) },
            { "a line of spaces", CleanCsv.Replace("A-2", "   \nA-2", StringComparison.Ordinal) },
            { "empty lines", CleanCsv.Replace("A-2", "\n\nA-2", StringComparison.Ordinal) + "\n\n" },
            { "an empty last column", CleanCsv.Replace("\n", ",\n", StringComparison.Ordinal) },
            { "an empty last column below the header only", CleanCsv.Replace("0\n", "0,,\n", StringComparison.Ordinal) },
            { "rows of separators", CleanCsv + ",,\n,,\n" },
            { "a title and an empty row above", "Price list,,\n,,\n" + CleanCsv },
            { "details of the export above", "# Exported: 2024-03-01\n# Source: \"till\" 7\n" + CleanCsv },
            { "names of groups above", "Article,,Money\n" + CleanCsv },
            { "Excel's line for the separator", "sep=;\nsku;name;price\nA-1;Café;3.50\nA-2;Tea, green;12.00\nA-3;Milk;0.99\n" },
            {
                "everything quoted",
                "\"sku\",\"name\",\"price\"\n\"A-1\",\"Café\",\"3.50\"\n\"A-2\",\"Tea, green\",\"12.00\"\n\"A-3\",\"Milk\",\"0.99\"\n"
            },
        };

    [Theory]
    [MemberData(nameof(TablesLikeTheCleanOne))]
    public void A_table_is_read_as_the_clean_one_is(string change, string text)
    {
        foreach (var name in new[] { "a.csv", "a.tsv", "a.txt", "A.CSV" })
        {
            AssertClean(CleanCsv, change, name, Encoding.UTF8.GetBytes(text));
        }
    }

    public static TheoryData<string, string> JsonLikeTheCleanOne =>
        new()
        {
            {
                "an array over several lines",
                "[\n  {\n    \"sku\": \"A-1\",\n    \"name\": \"Café\"\n  },\n  {\n    \"sku\": \"A-2\",\n    \"name\": \"Tea, green\"\n  }\n]\n"
            },
            {
                "a comma after the last object and property",
                "[{\"sku\":\"A-1\",\"name\":\"Café\",}, {\"sku\":\"A-2\",\"name\":\"Tea, green\"},]"
            },
            { "an array on one line", "[{\"sku\":\"A-1\",\"name\":\"Café\"}, {\"sku\":\"A-2\",\"name\":\"Tea, green\"}]" },
            {
                "objects over several lines",
                "{\n  \"sku\": \"A-1\",\n  \"name\": \"Café\"\n}\n{\n  \"sku\": \"A-2\",\n  \"name\": \"Tea, green\"\n}\n"
            },
            { "old Mac line ends", CleanJson.ReplaceLineEndings("\r") },
            { "a line of spaces", CleanJson.Replace("\n", "\n   \n", StringComparison.Ordinal) },
        };

    [Theory]
    [MemberData(nameof(JsonLikeTheCleanOne))]
    public void Json_is_read_as_one_object_a_line_is(string change, string text)
    {
        foreach (var name in new[] { "a.jsonl", "a.json", "a.txt" })
        {
            AssertClean(CleanJson, change, name, Encoding.UTF8.GetBytes(text));
        }
    }

    [Fact]
    public void An_empty_array_has_no_rows_and_no_problem() =>
        Assert.Equal(
            (0, 0),
            RowFile.Read(folder.File("a.json", "[ ]\n"), new() { KeyColumn = "sku" }) is var content
                ? (content.Rows.Count, content.Problems.Count)
                : default);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    [InlineData("utf-32BE")]
    public void An_encoding_that_the_file_shows_needs_no_option(string encoding)
    {
        var written = Encoding.GetEncoding(encoding);
        foreach (var (name, clean) in new[] { ("a.csv", CleanCsv), ("a.jsonl", CleanJson) })
        {
            AssertClean(clean, encoding, name, [.. written.GetPreamble(), .. written.GetBytes(clean)]);
        }
    }

    [Theory]
    [InlineData("utf-16", "a.csv", CleanCsv)]
    [InlineData("utf-16BE", "a.csv", CleanCsv)]
    [InlineData("utf-16", "a.jsonl", CleanJson)]
    public void Utf16_without_a_mark_is_refused_until_it_is_named(string encoding, string name, string clean)
    {
        var file = folder.File(name, Encoding.GetEncoding(encoding).GetBytes(clean));
        var refusal = Assert.Throws<RowFileException>(() => RowFile.Read(file, new() { KeyColumn = "sku" }));
        Assert.Contains("--encoding", refusal.Message, StringComparison.Ordinal);

        Assert.Equal(Values(clean, name), Values(RowFile.Read(file, new() { KeyColumn = "sku", Encoding = TextDecoding.Find(encoding) })));
    }

    [Theory]
    [InlineData("a.csv", "sku,name\nA-1,", "\n")]
    [InlineData("a.jsonl", "{\"sku\":\"A-1\",\"name\":\"", "\"}\n")]
    public void Invalid_bytes_after_a_mark_are_not_replaced(string name, string before, string after)
    {
        // Half of a pair.
        var file = folder.File(name, [0xFF, 0xFE, .. Encoding.Unicode.GetBytes(before), 0x00, 0xD8, .. Encoding.Unicode.GetBytes(after)]);
        var content = RowFile.Read(file, new() { KeyColumn = "sku" });
        Assert.Empty(content.Rows);
        Assert.Contains("not valid in the file's encoding", Assert.Single(content.Problems).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void A_single_column_keeps_characters_that_could_be_separators() =>
        Assert.Equal(
            ["a|1", "b|", "c|\0"],
            RowFile.Read(folder.File("a.csv", "sku\na|1\nb|\nc|\0\n"), new() { KeyColumn = "sku" }).Rows.Select(static row => row.Key));

    [Fact]
    public void A_separator_that_is_not_detected_must_be_named()
    {
        // As many lines have a comma as a semicolon.
        var file = folder.File("a.csv", "Prices, March\nsku;price\nA-1;3,50\nA-2;0,99\n");
        var problem = Assert.Single(RowFile.Read(file, new() { KeyColumn = "sku" }).Problems);
        Assert.Contains("--separator", problem.Reason, StringComparison.Ordinal);

        Assert.Equal(["A-1", "A-2"], RowFile.Read(file, new() { KeyColumn = "sku", Delimiter = ';' }).Rows.Select(static row => row.Key));
    }

    [Theory]
    [InlineData("windows-1252", "Café", "a.csv")]
    [InlineData("windows-1252", "Café", "a.jsonl")]
    [InlineData("cp1251", "Чай", "a.csv")]
    [InlineData("932", "お茶", "a.csv")]
    [InlineData("gb18030", "绿茶", "a.jsonl")]
    [InlineData("iso-8859-2", "Čaj", "a.csv")]
    public void A_code_page_is_refused_until_it_is_named(string encoding, string word, string name)
    {
        var clean = (name == "a.csv" ? CleanCsv : CleanJson).Replace("Café", word, StringComparison.Ordinal);
        var file = folder.File(name, TextDecoding.Find(encoding)!.GetBytes(clean));
        Assert.Contains(
            "--encoding",
            Assert.Single(RowFile.Read(file, new() { KeyColumn = "sku" }).Problems).Reason,
            StringComparison.Ordinal);

        Assert.Equal(Values(clean, name), Values(RowFile.Read(file, new() { KeyColumn = "sku", Encoding = TextDecoding.Find(encoding) })));
    }

    [Fact]
    public void Bytes_that_mean_nothing_in_the_named_encoding_end_the_file()
    {
        // Half of a pair.
        var file = folder.File("a.csv", [.. Encoding.Unicode.GetBytes("sku,name\nA-1,"), 0x00, 0xD8, .. Encoding.Unicode.GetBytes("\n")]);
        var problem = Assert.Single(RowFile.Read(file, new() { KeyColumn = "sku", Encoding = TextDecoding.Find("utf-16") }).Problems);
        Assert.True(problem.EndsFile);
        Assert.Contains("is --encoding right?", problem.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SKU", "a.csv", "SKU,name\nA-1,x\n")]
    [InlineData(" Sku", "a.jsonl", "{\" Sku\":\"A-1\",\"name\":\"x\"}")]
    public void The_key_column_may_differ_in_case_and_keeps_its_name(string written, string name, string text)
    {
        var row = Assert.Single(RowFile.Read(folder.File(name, text), new() { KeyColumn = "sku" }).Rows);
        Assert.Equal(("A-1", $"{{\"{written}\":\"A-1\",\"name\":\"x\"}}"), (row.Key, row.ValueJson));
    }

    [Fact]
    public void Spaces_can_be_kept_and_those_in_quotes_always_are()
    {
        var file = folder.File("a.csv", "sku,name\nA-1,  x \nA-2,\" y \"\n");
        Assert.Equal(["x", " y "], Names(new() { KeyColumn = "sku" }));
        Assert.Equal(["  x ", " y "], Names(new() { KeyColumn = "sku", KeepSpaces = true }));

        IEnumerable<string> Names(RowFileOptions options) =>
            RowFile
                .Read(file, options)
                .Rows.Select(static row => System.Text.Json.JsonDocument.Parse(row.ValueJson).RootElement.GetProperty("name").GetString()!);
    }

    [Fact]
    public void A_header_below_fuller_rows_must_be_named()
    {
        var file = folder.File("a.csv", "shop,till,day,clerk\n7,2,Monday,Ann\nsku,name\nA-1,x\n");
        Assert.Contains(
            "--header-row 3",
            Assert.Single(RowFile.Read(file, new() { KeyColumn = "sku" }).Problems).Reason,
            StringComparison.Ordinal);
        Assert.Equal(
            [new Row(4, "A-1", """{"sku":"A-1","name":"x"}""")],
            RowFile.Read(file, new() { KeyColumn = "sku", HeaderLine = 3 }).Rows);
    }

    [Theory]
    [InlineData(new byte[] { 0x50, 0x4B, 0x03, 0x04, 0x14, 0x00 }, "save it as CSV")]
    [InlineData(new byte[] { 0x1F, 0x8B, 0x08, 0x00 }, "gunzip -c")]
    public void What_is_no_text_is_refused_with_what_to_do(byte[] content, string remedy) =>
        Assert.Contains(
            remedy,
            Assert.Throws<RowFileException>(() => RowFile.Read(folder.File("a.csv", content), new() { KeyColumn = "sku" })).Message,
            StringComparison.Ordinal);

    [Theory]
    [InlineData(CsvHeaderSearch.MaxColumns + 1, "there are 16385 columns; at most 16384 are allowed")]
    [InlineData(CsvHeaderSearch.MaxBytes + 1, "the first line is longer than 1048576 bytes: is this a CSV file?")]
    public void Too_many_columns_are_refused(int columns, string reason)
    {
        var problem = Assert.Single(
            RowFile.Read(folder.File("a.csv", "sku" + new string(',', columns - 1) + "\n"), new() { KeyColumn = "sku" }).Problems);
        Assert.Equal((true, reason), (problem.EndsFile, problem.Reason));
    }

    [Fact]
    public void The_demo_reads_files_as_load_does()
    {
        var file = folder.File("a.csv", "List\nSKU;name\nA-1;x\n");
        Assert.Equal(
            [KeyValuePair.Create("A-1", """{"SKU":"A-1","name":"x"}""")],
            Trials.Demo.DemoDataSet.Read(
                new()
                {
                    Folder = folder.Path,
                    LoadFile = file,
                    KeyColumn = "sku",
                }));
    }

    [Fact]
    public void More_rows_than_the_memory_should_hold_are_refused()
    {
        var file = folder.File("a.csv", "sku\n1\n2\n3\n");
        Assert.Equal(3, RowFile.Read(file, new() { KeyColumn = "sku" }, maxRows: 3).Rows.Count);
        Assert.Contains(
            "more than 2 rows",
            Assert.Throws<RowFileException>(() => RowFile.Read(file, new() { KeyColumn = "sku" }, maxRows: 2)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void An_endless_line_is_refused_after_its_limit()
    {
        foreach (var (options, beginning) in new[] { (RowFormat.Csv, "sku\n"), (RowFormat.Csv, ""), (RowFormat.Json, "[{\"a\":\"") })
        {
            var endless = new EndlessStream(beginning);
            var content = RowFile.Read("-", new() { KeyColumn = "sku", Format = options }, endless);
            Assert.True(Assert.Single(content.Problems).EndsFile);
            Assert.InRange(endless.BytesRead, 1, 4L * RowRules.MaxLineBytes);
        }
    }

    private void AssertClean(string clean, string change, string name, byte[] content)
    {
        var read = RowFile.Read(folder.File(name, content), new() { KeyColumn = "sku" });
        Assert.True(read.Problems.Count == 0, $"{change} in {name}: {string.Join("; ", read.Problems)}");
        Assert.Equal(Values(clean, clean == CleanCsv ? "clean.csv" : "clean.jsonl"), Values(read));
    }

    private IEnumerable<(string Key, string Value)> Values(string clean, string name) =>
        Values(RowFile.Read(folder.File($"clean-{name}", clean), new() { KeyColumn = "sku" }));

    private static IEnumerable<(string Key, string Value)> Values(RowFileContent content) =>
        content.Rows.Select(static row => (row.Key, row.ValueJson));

    /// <summary>The letter x for ever, behind a beginning.</summary>
    private sealed class EndlessStream(string beginning) : MemoryStream(Encoding.UTF8.GetBytes(beginning))
    {
        public long BytesRead { get; private set; }

        public override bool CanSeek => false;

        public override int Read(byte[] buffer, int offset, int count)
        {
            var read = base.Read(buffer, offset, count);
            if (read == 0)
            {
                buffer.AsSpan(offset, count).Fill((byte)'x');
                read = count;
            }

            BytesRead += read;
            return read;
        }
    }
}
