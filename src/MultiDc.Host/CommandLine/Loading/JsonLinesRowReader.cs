using System.Buffers;

namespace MultiDc.CommandLine.Loading;

/// <summary>Reads one JSON object per line, so that a bad one costs its line only.</summary>
internal static class JsonLinesRowReader
{
    public static IEnumerable<RowLine> Read(Stream stream, string keyColumn)
    {
        var buffer = new ArrayBufferWriter<byte>();
        foreach (var line in ByteLines.Read(stream, RowRules.MaxLineBytes))
        {
            if (line.Bytes is not { } bytes)
            {
                yield return new RowProblem(line.Number, $"the line is longer than {RowRules.MaxLineBytes} bytes");
            }
            else if (bytes.Span.ContainsAnyExcept((byte)' ', (byte)'\t'))
            {
                yield return JsonRow.Of(line.Number, bytes, keyColumn, buffer);
            }
        }
    }
}
