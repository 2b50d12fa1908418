using System.Text;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// Makes UTF-8 of a file's bytes: by its byte-order mark, else by the encoding that the user names, else by what only UTF-16 looks
/// like.
/// </summary>
internal static class TextDecoding
{
    private const int LookedAtBytes = 4096;

    private static readonly (byte[] Mark, string Encoding)[] Marks =
    [
        ([0xEF, 0xBB, 0xBF], "utf-8"),
        ([0xFF, 0xFE, 0x00, 0x00], "utf-32"),
        ([0x00, 0x00, 0xFE, 0xFF], "utf-32BE"),
        ([0xFF, 0xFE], "utf-16"),
        ([0xFE, 0xFF], "utf-16BE"),
    ];

    private static readonly (byte[] Beginning, string What)[] NoText =
    [
        ([0x50, 0x4B, 0x03, 0x04], "is a workbook or another zip archive, not text: save it as CSV (UTF-8), or unpack it"),
        ([0xD0, 0xCF, 0x11, 0xE0], "is a workbook of an early Excel, not text: save it as CSV (UTF-8)"),
        ([0x1F, 0x8B], "is compressed with gzip: unpack it first, as in 'gunzip -c FILE | multidc load - --key COLUMN'"),
        ([0x28, 0xB5, 0x2F, 0xFD], "is compressed with zstd: unpack it first, as in 'zstdcat FILE | multidc load - --key COLUMN'"),
        ([0x50, 0x41, 0x52, 0x31], "is a Parquet file, not text: export it as CSV or JSON lines"),
    ];

    /// <summary>
    /// An encoding by its name or number, <c>windows-1252</c>, <c>cp1252</c> or <c>1252</c>; null: there is none. It refuses bytes that
    /// mean nothing in it.
    /// </summary>
    public static Encoding? Find(string name)
    {
        var number = name.StartsWith("cp", StringComparison.OrdinalIgnoreCase) ? name[2..] : name;
        try
        {
            return int.TryParse(number, out var codePage)
                ? CodePagesEncodingProvider.Instance.GetEncoding(
                    codePage,
                    EncoderFallback.ExceptionFallback,
                    DecoderFallback.ExceptionFallback
                ) ?? Encoding.GetEncoding(codePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback)
                : CodePagesEncodingProvider.Instance.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback)
                    ?? Encoding.GetEncoding(name, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        }
        catch (Exception exception) when (exception is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>Converts a text file to UTF-8 without a byte order mark.</summary>
    /// <param name="raw">The file from its beginning.</param>
    /// <param name="stated">What the user says; a mark in the file knows better.</param>
    /// <exception cref="RowFileException">This is no text.</exception>
    public static PeekableStream Decode(PeekableStream raw, Encoding? stated)
    {
        var beginning = raw.Peek(LookedAtBytes, static seen => seen.Length >= 4).Span;
        foreach (var (magic, what) in NoText)
        {
            if (beginning.StartsWith(magic))
            {
                throw new RowFileException(what);
            }
        }

        foreach (var (mark, name) in Marks)
        {
            if (beginning.StartsWith(mark))
            {
                raw.Skip(mark.Length);
                return Transcode(raw, Find(name)!);
            }
        }

        return Transcode(raw, stated ?? Find(Unmarked(beginning))!);
    }

    // The first character of a table or of JSON is ASCII, and no other encoding has a zero beside it.
    private static string Unmarked(ReadOnlySpan<byte> beginning) =>
        beginning switch
        {
            [not 0, 0, not 0, 0, ..] => "utf-16",
            [0, not 0, 0, not 0, ..] => "utf-16BE",
            _ => "utf-8",
        };

    private static PeekableStream Transcode(PeekableStream raw, Encoding encoding) =>
        encoding.CodePage == Encoding.UTF8.CodePage
            ? raw
            : new(Encoding.CreateTranscodingStream(raw, encoding, new UTF8Encoding(false), leaveOpen: true));
}
