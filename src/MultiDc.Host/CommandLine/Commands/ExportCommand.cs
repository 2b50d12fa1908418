using System.CommandLine;
using System.Text;
using System.Text.Unicode;
using CsvHelper;
using MultiDc.Client;
using MultiDc.CommandLine.Loading;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc export [PREFIX]</c></summary>
internal static class ExportCommand
{
    private const int MostProblemsShown = 20;

    private const string Description = """
        Print keys and values as a table with the columns 'key', 'value' and 'multidc.expires', for spreadsheets and other programs.
        'multidc load FILE --key key --value value' imports the table again, with its times to live. Keys and values that are not text are
        skipped, and the command then exits with code 65. Use 'multidc backup' to keep everything.
        """;

    // Quotes keep spaces and line breaks. Without the mark, Excel assumes the encoding of its locale.
    private static readonly CsvWriterOptions CsvOptions = new() { Quoting = CsvQuoting.Always, WriteByteOrderMark = true };

    public static Command Create(Surroundings surroundings)
    {
        var prefix = new Argument<string>("PREFIX")
        {
            Description = "Export only keys that begin with this prefix. Default: all keys.",
            DefaultValueFactory = static _ => "",
        };
        var format = new Option<string>("--format")
        {
            Description = "The output format. Use csv for spreadsheets (text is escaped so that it cannot run as a formula), or jsonl for "
                + "one JSON object per line.",
            HelpName = "csv|jsonl",
            DefaultValueFactory = static _ => "csv",
        };
        format.AcceptOnlyFromAmong("csv", "jsonl");
        var keyspace = ClientCommand.KeyspaceOption();
        var command = new Command("export", Description) { prefix, format, keyspace };
        var snapshot = new SnapshotArguments();
        snapshot.AddTo(command);
        var connecting = new ConnectOptions(surroundings);
        return command.Connected(surroundings, connecting, parsed => async (work, cancellationToken) =>
        {
            var stream = surroundings.OpenOut();
            var isCsv = parsed.GetValue(format) == "csv" && !connecting.IsJson(parsed);
            using var output = new StreamWriter(stream, new UTF8Encoding(false), 64 * 1024, leaveOpen: true);
            using var csv = isCsv ? CsvWriter.Create(stream, CsvOptions, leaveOpen: true) : null;
            if (csv is not null)
            {
                WriteRecord(csv, "key"u8, "value"u8, ExpiryColumn.Name);
            }

            var leftOut = 0L;
            try
            {
                var beginning = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(prefix));
                var name = parsed.GetRequiredValue(keyspace);
                var entries = await OpenAsync(work, name, beginning, snapshot.OptionsOf(parsed), cancellationToken)
                    .ConfigureAwait(false);
                var expiries = new ExpiryReader(work.Client, name, work.Timeout, surroundings.Time);
                await foreach (var entry in entries.ConfigureAwait(false))
                {
                    if (!Utf8.IsValid(entry.Key.Span) || !Utf8.IsValid(entry.Value.Span))
                    {
                        if (++leftOut <= MostProblemsShown)
                        {
                            await surroundings.Error.WriteLineAsync($"{Shown.Quoted(entry.Key.Span)} is left out: it is not text")
                                .ConfigureAwait(false);
                        }

                        continue;
                    }

                    var expires = await expiries.ReadAsync(entry, cancellationToken).ConfigureAwait(false);
                    if (csv is not null)
                    {
                        WriteRecord(csv, entry.Key.Span, entry.Value.Span, expires);
                    }
                    else
                    {
                        JsonLine.Write(output, json =>
                        {
                            json.WriteString("key", entry.Key.Span);
                            json.WriteString("value", entry.Value.Span);
                            if (expires.Length > 0)
                            {
                                json.WriteString(ExpiryColumn.Name, expires);
                            }
                        });
                    }
                }
            }
            catch (MultiDcUnavailableException exception)
            {
                throw new CommandException(
                    CommandOutcomes.ExitCodeOf(exception.Reason),
                    $"the export is not complete: {Outcomes.Describe(exception.Reason, exception.Message)}",
                    exception);
            }

            return leftOut == 0 ? ExitCode.Done
                : throw new CommandException(
                    ExitCode.BadInputFile, $"{Counted.Of(leftOut, "key")} left out, because CSV and JSON have only text");
        });
    }

    private static void WriteRecord(CsvWriter csv, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, string expires)
    {
        csv.WriteField(SpreadsheetText.Protect(key));
        csv.WriteField(SpreadsheetText.Protect(value));
        csv.WriteField(expires);
        csv.EndRecord();
    }

    private static async Task<IAsyncEnumerable<KeyValueEntry>> OpenAsync(
        ClientWork work, string keyspace, ReadOnlyMemory<byte> prefix, SnapshotOptions? options, CancellationToken cancellationToken)
    {
        if (options is null)
        {
            return work.Client.ScanAsync(keyspace, prefix, work.Timeout, cancellationToken);
        }

        var snapshot = await work.Client.ReadSnapshotAsync(keyspace, prefix, options, work.Timeout, cancellationToken)
            .ConfigureAwait(false);
        return snapshot.Entries.ToAsyncEnumerable();
    }
}
