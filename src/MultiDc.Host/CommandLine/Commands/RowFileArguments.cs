using System.CommandLine;
using System.Text;
using MultiDc.CommandLine.Loading;

namespace MultiDc.CommandLine.Commands;

/// <summary>The options that say how a file of rows is written, where the file itself does not.</summary>
internal sealed class RowFileArguments
{
    private readonly Option<string?> format = new("--format")
    {
        Description = "The file format. Default: detected from the file name, or else from the content.",
        HelpName = "csv|jsonl",
    };

    private readonly Option<string?> separator = new("--separator", "--delimiter")
    {
        Description =
            "The CSV column delimiter: one character, or 'tab'. Default: a comma, semicolon, | or tab, detected from the content.",
        HelpName = "character",
    };

    private readonly Option<Encoding?> encoding = new("--encoding")
    {
        Description = "The encoding of a file without a byte-order mark, such as windows-1252. Default: UTF-8.",
        HelpName = "name",
        CustomParser = static result =>
        {
            if (TextDecoding.Find(result.Tokens[0].Value) is { } found)
            {
                return found;
            }

            result.AddError(
                $"--encoding: '{result.Tokens[0].Value}' is not a known encoding; give one such as windows-1252, iso-8859-2 or shift_jis"
            );
            return null;
        },
    };

    private readonly Option<int?> headerRow = new("--header-row")
    {
        Description =
            "The line number of the CSV header. Lines above it are skipped. Default: the first line that contains the key column, provided "
            + "that only titles precede it.",
        HelpName = "line",
    };

    private readonly Option<bool> keepSpaces = new("--keep-spaces")
    {
        Description = "Keep spaces and tabs around CSV fields. Whitespace inside quotes, and in an export, is always kept.",
    };

    public RowFileArguments()
    {
        format.AcceptOnlyFromAmong("csv", "jsonl", "json");
        headerRow.RequireRange(1, CsvHeaderSearch.MaxHeaderLine);
        separator.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: not "tab" and var text }] && (text.Length != 1 || !RowFile.IsSeparator(text[0])))
            {
                result.AddError("--separator must be one ASCII character other than a quote or a line break, or 'tab'");
            }
        });
    }

    public void AddTo(Command command)
    {
        foreach (var option in new Option[] { format, separator, encoding, headerRow, keepSpaces })
        {
            command.Add(option);
        }
    }

    public RowFileOptions OptionsOf(ParseResult parsed, string keyColumn) =>
        new()
        {
            KeyColumn = keyColumn,
            Format = parsed.GetValue(format) switch
            {
                null => null,
                "csv" => RowFormat.Csv,
                _ => RowFormat.Json,
            },
            Delimiter = parsed.GetValue(separator) switch
            {
                null => null,
                "tab" => '\t',
                var text => text[0],
            },
            Encoding = parsed.GetValue(encoding),
            HeaderLine = parsed.GetValue(headerRow),
            KeepSpaces = parsed.GetValue(keepSpaces),
        };
}
