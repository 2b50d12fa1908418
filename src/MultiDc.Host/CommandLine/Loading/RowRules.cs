using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>What is the same for every format: how much is read at once, how a row is written, and which rows can be stored.</summary>
internal static class RowRules
{
    /// <summary>
    /// The longest line or record that is looked at, in bytes. Well above what a value may have, so that the refusal can tell the true size
    /// of all but absurd rows; a bound, because a quote that is never closed would otherwise read the rest of the file into memory.
    /// </summary>
    public const int MaxLineBytes = 8 * KeyLimits.MaxValueBytes;

    private const int BytesTold = 20;

    /// <summary>Text stays readable: only what JSON itself requires is escaped.</summary>
    public static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>What is wrong with bytes that are no UTF-8, where, and what helps.</summary>
    public static string DescribeNotUtf8(ReadOnlySpan<byte> line)
    {
        var at = 0;
        while (at < line.Length && Rune.DecodeFromUtf8(line[at..], out _, out var length) == OperationStatus.Done)
        {
            at += length;
        }

        var from = Math.Max(0, at - BytesTold);
        while (from < at && (line[from] & 0xC0) == 0x80)
        {
            from++;
        }

        var told = Shown.Escaped(line[from..Math.Min(line.Length, at + 1)]);
        return $"is not valid UTF-8: {told}; name the file's encoding with --encoding, such as windows-1252";
    }

    /// <summary>The row, or why it has no key.</summary>
    public static RowLine Make(long lineNumber, string keyColumn, byte[] key, ReadOnlySpan<byte> value) =>
        key.Length == 0
            ? new RowProblem(lineNumber, $"the key column {Shown.Quoted(keyColumn)} is empty")
            : new Row(lineNumber, key, value.ToArray());

    /// <summary>The line, or why its key or value is too long to be stored.</summary>
    /// <param name="line">A line whose value is what will be stored: one column may be much shorter than its row.</param>
    public static RowLine WithinLimits(RowLine line) =>
        line is Row row
        && (KeyLimits.DescribeKeyProblem(row.KeyBytes) ?? KeyLimits.DescribeValueProblem(row.ValueBytes)) is { } problem
            ? new RowProblem(row.LineNumber, problem)
            : line;
}
