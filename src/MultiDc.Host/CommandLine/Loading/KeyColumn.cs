using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Loading;

/// <summary>Finds the key column by its name: exactly so, else the only one that differs in case or in spaces around it.</summary>
internal static class KeyColumn
{
    private const int NamesTold = 20;

    /// <summary>Whether there is one, or several among which the user must choose.</summary>
    public static bool IsIn(IEnumerable<string> names, string wanted) => names.Any(name => IsLike(name, wanted));

    /// <summary>Its index; less than 0: there is none, or more than one that could be meant.</summary>
    public static int Find(IReadOnlyList<string> names, string wanted, out string problem)
    {
        problem = "";
        for (var i = 0; i < names.Count; i++)
        {
            if (names[i] == wanted)
            {
                return i;
            }
        }

        var alike = Enumerable.Range(0, names.Count).Where(i => IsLike(names[i], wanted)).ToArray();
        if (alike.Length == 1)
        {
            return alike[0];
        }

        problem =
            alike.Length == 0
                ? $"has no key column {Shown.Quoted(wanted)}; there {DescribeAll(names, wanted)}"
                : $"the key column {Shown.Quoted(wanted)} could be "
                + $"{string.Join(" or ", alike.Select(i => Shown.Quoted(names[i])))}: name it exactly with --key";
        return -1;
    }

    /// <summary>What there is instead, behind "there".</summary>
    public static string DescribeAll(IReadOnlyList<string> names, string wanted)
    {
        var told =
            string.Join(", ", names.Take(NamesTold).Select(Shown.Quoted))
            + (names.Count > NamesTold ? $" and {names.Count - NamesTold} more" : "");
        return names.Count == 0 ? "is none at all"
            : $"{(names.Count == 1 ? "is only" : "are")} {told}: name one with --key{Suggestion.For(wanted, names)}";
    }

    private static bool IsLike(string name, string wanted) =>
        name.AsSpan().Trim().Equals(wanted.AsSpan().Trim(), StringComparison.OrdinalIgnoreCase);
}
