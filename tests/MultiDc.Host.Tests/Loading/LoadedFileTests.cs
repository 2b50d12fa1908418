using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.Host.Tests.Commands;

namespace MultiDc.Host.Tests.Loading;

public sealed class LoadedFileTests
{
    [Theory]
    [InlineData("cut", "stop")]
    [InlineData("cut", "skip")]
    [InlineData("cut between rows", "stop")]
    [InlineData("emptied", "stop")]
    [InlineData("edited", "stop")]
    [InlineData("extended", "stop")]
    public async Task A_file_that_changes_after_the_check_fails_the_load_and_no_unchecked_row_is_stored(string change, string onBadLine)
    {
        var rows = "sku,name\n" + string.Concat(Enumerable.Range(0, 5000).Select(static i => $"k{i},{ValueOf($"k{i}")}\n"));
        var changed = change switch
        {
            "cut" => rows[..^5],
            "cut between rows" => rows[..rows.IndexOf("k4096,", StringComparison.Ordinal)],
            "emptied" => "",
            "edited" => rows.Replace("k70,.", "k70,!", StringComparison.Ordinal),
            _ => rows + "late,row\n",
        };
        using var memory = new InMemoryMultiDc();
        using var folder = new TemporaryFolder();
        using var error = new StringWriter();

        // A seekable standard input is read twice, like a file. The command connects between the two readings.
        using var file = new MemoryStream();
        file.Write(Encoding.UTF8.GetBytes(rows));
        var surroundings = new Surroundings
        {
            In = file, Out = TextWriter.Null, Error = error, ErrorIsTerminal = false, WorkingFolder = folder.Path,
            Variable = name => name == "XDG_STATE_HOME" ? folder.Path : null,
            Connect = (_, _, _) =>
            {
                var position = file.Position;
                file.SetLength(0);
                file.Write(Encoding.UTF8.GetBytes(changed));
                file.Position = position;
                return Task.FromResult(new ClientConnection(memory.Client, static () => ValueTask.CompletedTask));
            },
        };
        var exitCode = await MultiDcCommand.InvokeAsync(
            MultiDcCommand.Create(surroundings), ["load", "-", "--key", "sku", "--value", "name", "--on-bad-line", onBadLine], surroundings,
            CancellationToken.None);

        Assert.Equal((int)ExitCode.BadInputFile, exitCode);
        Assert.Contains("the file has changed", error.ToString(), StringComparison.Ordinal);
        var stored = await memory.Client.ScanAsync("default", "").ToArrayAsync();
        Assert.Equal(change is "emptied" or "edited" ? 0 : 4096, stored.Length);
        Assert.All(stored, static entry => Assert.Equal(ValueOf(entry.KeyText()), entry.ValueText()));

        static string ValueOf(string key) => key.PadLeft(230, '.');
    }

    [Theory]
    [InlineData("SKU,NAME\na,right\n", "a\tright")]
    [InlineData("SKU,name,NAME\na,right,wrong\n", "a\tright")]
    [InlineData("""{"SKU":"a"," Name ":"right"}""", "a\tright")]
    [InlineData("SKU,Name,NAME\na,b,c\n", "name one exactly with --value")]
    [InlineData("""{"SKU":"a","Name":"b","NAME":"c"}""", "name one exactly with --value")]
    public async Task The_value_column_is_found_like_the_key_column(string input, string expected)
    {
        var (_, output, error) =
            await new CommandRun(new()) { Input = input }.RunAsync("load", "-", "--key", "sku", "--value", "name", "--dry-run");
        Assert.Contains(expected, output + error, StringComparison.Ordinal);
    }
}
