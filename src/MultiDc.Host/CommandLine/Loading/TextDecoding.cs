using System.Text;

namespace MultiDc.CommandLine.Loading;

/// <summary>Converts a file to UTF-8. A byte that is invalid in the file's encoding is an error, and is never replaced.</summary>
internal static class TextDecoding
{
    private const int LookedAtBytes = 4096;

    static TextDecoding() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    /// <summary>An encoding by its name or number, such as <c>windows-1252</c>, <c>cp1252</c> or <c>1252</c>. Null if unknown.</summary>
    public static Encoding? Find(string name)
    {
        var number = name.StartsWith("cp", StringComparison.OrdinalIgnoreCase) ? name[2..] : name;
        try
        {
            return Strict(int.TryParse(number, out var codePage) ? codePage : Encoding.GetEncoding(name).CodePage);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Converts a text file to UTF-8 without a byte order mark.</summary>
    /// <param name="raw">The file from its beginning.</param>
    /// <param name="stated">The encoding of a file without a mark. Null: UTF-8.</param>
    /// <exception cref="RowFileException">The file is not text.</exception>
    public static PeekableStream Decode(PeekableStream raw, Encoding? stated)
    {
        var encoding = ReadMark(raw) ?? stated ?? Encoding.UTF8;

        // UTF-8 is validated row by row, so that a bad byte costs only its line.
        var text = encoding.CodePage == Encoding.UTF8.CodePage
            ? raw
            : new(Encoding.CreateTranscodingStream(raw, encoding, Encoding.UTF8, leaveOpen: true));

        // A value may contain a zero byte, but a header or a line of JSON never does.
        var beginning = text.Peek(LookedAtBytes, static seen => seen.Length >= 4).Span.TrimStart("\r\n"u8);
        if (beginning.IndexOfAny("\0\r\n"u8) is >= 0 and var first && beginning[first] == 0)
        {
            throw new RowFileException(
                $"is not {encoding.WebName} text: name its encoding with --encoding, such as utf-16. If it is a workbook, save it as CSV. "
                + "If it is an archive, unpack it, as in 'gunzip -c FILE | multidc load - --key COLUMN'");
        }

        return text;
    }

    // StreamReader only identifies the encoding. After a mark, it replaces invalid bytes, and so does CsvReader.
    private static Encoding? ReadMark(PeekableStream raw)
    {
        var unmarked = Encoding.Latin1;
        using var reader = new StreamReader(new MemoryStream(raw.Peek(4).ToArray()), unmarked, detectEncodingFromByteOrderMarks: true);
        _ = reader.Peek();
        if (reader.CurrentEncoding.Equals(unmarked))
        {
            return null;
        }

        raw.Skip(reader.CurrentEncoding.Preamble.Length);
        return Strict(reader.CurrentEncoding.CodePage);
    }

    private static Encoding Strict(int codePage) =>
        Encoding.GetEncoding(codePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
}
