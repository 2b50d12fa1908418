using System.Text;
using MultiDc.Host.Shell;

namespace MultiDc.Host;

/// <summary>
/// Makes output to pipes and files UTF-8, as keys and values are. .NET would use the code page of the console, or the character set of the
/// locale, and replace what that lacks. A terminal keeps its own encoding.
/// </summary>
internal static class PipedText
{
    public static void UseUtf8()
    {
        // Not Console.OutputEncoding: on Windows, that changes the console for other programs too.
        if (Console.IsOutputRedirected)
        {
            Console.SetOut(WriterOf(OutputStream.OpenStandard()));
        }

        if (Console.IsErrorRedirected)
        {
            Console.SetError(WriterOf(Console.OpenStandardError()));
        }
    }

    private static StreamWriter WriterOf(Stream stream) =>
        new(stream, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false)) { AutoFlush = true };
}
