using MultiDc.Routing.Settings;

namespace MultiDc.CommandLine.Output;

/// <summary>Suggests the name that somebody probably meant.</summary>
internal static class Suggestion
{
    private const int MostTypos = 2;

    /// <summary>A question for the end of a sentence, with a space before it. Empty if no name is near.</summary>
    /// <param name="written">What somebody wrote.</param>
    /// <param name="known">The names that there are.</param>
    public static string For(string written, IReadOnlyCollection<string> known)
    {
        if (known.Count == 0)
        {
            return "";
        }

        var (nearest, meant) = (Spelling.Nearest(written, known), written.Trim());
        var isNear = Spelling.DistanceOf(nearest.ToUpperInvariant(), meant.ToUpperInvariant()) <= Math.Min(MostTypos, meant.Length / 2)
            || (meant.Length > 2 && nearest.Contains(meant, StringComparison.OrdinalIgnoreCase));
        return isNear ? $" (did you mean {Shown.Quoted(nearest)}?)" : "";
    }
}
