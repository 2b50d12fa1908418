using System.Text.Unicode;
using MultiDc.Host.Locking;

namespace MultiDc.Host;

/// <summary>
/// Checks whether the arguments are what the user typed. The system passes them as bytes. .NET converts them to text and replaces bytes
/// that are not valid UTF-8 by U+FFFD. So different keys, such as halves of different emojis, could become the same key.
/// </summary>
internal static class ArgumentText
{
    private const char Replacement = '\uFFFD';

    /// <summary>Describes the first argument that is not valid text. Null if all are.</summary>
    /// <param name="arguments">The arguments as .NET has converted them.</param>
    /// <param name="typed">The command line in bytes. Null if the system does not provide it.</param>
    /// <param name="rawCount">How many of the last arguments may have any bytes.</param>
    public static string? DescribeProblem(IReadOnlyList<string> arguments, byte[]? typed, int rawCount = 0)
    {
        for (var i = 0; i < arguments.Count - rawCount; i++)
        {
            if (UnicodeText.DescribeProblem(arguments[i]) is { } problem)
            {
                return $"argument {i + 1}: {problem}";
            }

            // The user may also have typed this character itself.
            if (arguments[i].Contains(Replacement) && typed is not null
                && !Utf8.IsValid(RawText.Terminated(RawText.Split(typed)[^(arguments.Count - i)])))
            {
                return $"argument {i + 1}, '{arguments[i]}', is not valid UTF-8. Is it in another encoding, such as Latin-1, "
                    + "or was a character cut in two? A value of other bytes can be put from standard input";
            }
        }

        return null;
    }

    /// <summary>The command line of this process in bytes. Null if the system does not provide it.</summary>
    public static byte[]? OfProcess()
    {
        try
        {
            return OperatingSystem.IsLinux() ? File.ReadAllBytes("/proc/self/cmdline") : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
