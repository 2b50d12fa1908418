using System.Text;

namespace MultiDc.CommandLine.Loading;

/// <summary>Reads lines as <see cref="TextReader.ReadLine"/> does, but never keeps more than a limit in memory.</summary>
internal static class TextLines
{
    /// <summary>The lines, without their line breaks. If one is longer than the limit, the last line is its beginning: one more.</summary>
    public static IEnumerable<string> Read(TextReader text, int maxCharacters)
    {
        var line = new StringBuilder();
        for (int before = -1, next; line.Length <= maxCharacters && (next = text.Read()) >= 0; before = next)
        {
            if (next is not ('\r' or '\n'))
            {
                line.Append((char)next);
            }
            else if ((before, next) is not ('\r', '\n'))
            {
                yield return line.ToString();
                line.Clear();
            }
        }

        if (line.Length > 0)
        {
            yield return line.ToString();
        }
    }
}
