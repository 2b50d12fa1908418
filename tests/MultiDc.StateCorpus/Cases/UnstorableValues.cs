namespace MultiDc.StateCorpus.Cases;

/// <summary>Typed values that a put refuses. Releases accepted them, and lost a part that the case does not observe.</summary>
internal static class UnstorableValues
{
    private static readonly string[] Prefixes =
    [
        // JSON cannot name the application's comparer.
        "comparer/assigned/custom-listed/",
        "idiom/assigned-comparer/",

        // UTF-8 cannot hold half of a surrogate pair.
        "text/all-in-memory/",
        "text/surrogate-char/",

        // An array of arrays has no place to say that they are one object.
        "generated/shared/list-content",
    ];

    public static bool Contains(string name) => Array.Exists(Prefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal));
}
