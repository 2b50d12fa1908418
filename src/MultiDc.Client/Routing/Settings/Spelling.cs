namespace MultiDc.Routing.Settings;

/// <summary>Finds the name that somebody probably meant.</summary>
internal static class Spelling
{
    /// <summary>
    /// The most similar name. Names that contain the written one, or are contained in it, come first: <c>Cluster</c> means
    /// <c>ClusterId</c>.
    /// </summary>
    /// <param name="written">What somebody wrote.</param>
    /// <param name="known">At least one name.</param>
    public static string Nearest(string written, IEnumerable<string> known) => known
        .OrderBy(name => Contains(name, written) || Contains(written, name) ? 0 : 1)
        .ThenBy(name => DistanceOf(name.ToUpperInvariant(), written.ToUpperInvariant()))
        .ThenBy(name => Math.Abs(name.Length - written.Length))
        .First();

    /// <summary>How many letters must be changed, added or removed to make one of the other.</summary>
    public static int DistanceOf(string one, string other)
    {
        var row = Enumerable.Range(0, other.Length + 1).ToArray();
        for (var i = 1; i <= one.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= other.Length; j++)
            {
                (diagonal, row[j]) = (row[j], Math.Min(Math.Min(row[j], row[j - 1]) + 1, diagonal + (one[i - 1] == other[j - 1] ? 0 : 1)));
            }
        }

        return row[^1];
    }

    private static bool Contains(string text, string part) => text.Contains(part, StringComparison.OrdinalIgnoreCase);
}
