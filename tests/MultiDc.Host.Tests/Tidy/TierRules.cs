using System.Text.RegularExpressions;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>Finds test classes that lack a tier. It reads source text, because the quick tier does not build all test projects.</summary>
internal static partial class TierRules
{
    /// <summary>What is wrong with the files of one project.</summary>
    public static IEnumerable<string> Check(IEnumerable<string> files)
    {
        var sources = files.Select(static text => Comment().Replace(text.ReplaceLineEndings("\n"), "")).ToArray();
        var unknown = sources.SelectMany(static text => Tier().Matches(text)).Select(static tier => tier.Groups["tier"].Value)
            .Except(["quick", "cluster", "system", "long"])
            .Select(static tier => $"there is no tier '{tier}': take quick, cluster, system or long");
        if (sources.Any(static text => TierOfAssembly().IsMatch(text)))
        {
            return unknown;
        }

        // By name, with all parts of a partial class.
        var types = sources.SelectMany(static text => TopLevelType().Matches(text))
            .GroupBy(static type => type.Groups["name"].Value, static type => type.Value)
            .ToDictionary(static parts => parts.Key, static parts => string.Join('\n', parts));
        return unknown.Concat(FindStarters(types).Order()
            .Where(name => IsTest(name, types[name]) && !TierOfClass().IsMatch(types[name]))
            .Select(static name => $"{name} starts a silo or a process: give the class a trait Tier, as tests/README.md says"));
    }

    // Types that start something themselves, or name a helper that does.
    private static HashSet<string> FindStarters(Dictionary<string, string> types)
    {
        var starters = types.Where(static type => Starts(type.Value)).Select(static type => type.Key).ToHashSet();
        for (var open = new Queue<string>(starters); open.TryDequeue(out var name);)
        {
            var mention = new Regex($@"\b{name}\b");
            foreach (var (user, text) in IsTest(name, types[name]) ? [] : types)
            {
                if (mention.IsMatch(text) && starters.Add(user))
                {
                    open.Enqueue(user);
                }
            }
        }

        return starters;
    }

    private static bool Starts(string text) => Start().IsMatch(text) || (BuildsSilo().IsMatch(text) && StartsHost().IsMatch(text));

    // The tests of a store inherit all their cases.
    private static bool IsTest(string name, string text) => name.EndsWith("Conformance", StringComparison.Ordinal) || Test().IsMatch(text);

    [GeneratedRegex(@"^ *//.*\n", RegexOptions.Multiline)]
    private static partial Regex Comment();

    // From its attributes to the next declaration or attribute that begins in the first column.
    [GeneratedRegex(
        @"^(\[.*\n)*(public|internal|file) [a-z ]*(class|record|struct) (?<name>[A-Z]\w*).*(\n(?![\[a-z]).*)*",
        RegexOptions.Multiline)]
    private static partial Regex TopLevelType();

    [GeneratedRegex(
        @"\bProcess\.Start\(|\bTestProcess\b|TestCluster\.Start|TestClusterBuilder|\bPostgresServer\.(Start|Shared)|\bRunningSilo\.")]
    private static partial Regex Start();

    [GeneratedRegex(@"\bUseOrleans\(|\bSiloHost\.Build")]
    private static partial Regex BuildsSilo();

    [GeneratedRegex(@"\.(Start|StartAsync|RunAsync)\(")]
    private static partial Regex StartsHost();

    [GeneratedRegex(@"^ +\[\w*(Fact|Theory)\b", RegexOptions.Multiline)]
    private static partial Regex Test();

    [GeneratedRegex("""Trait\("Tier", "(?<tier>[^"]*)"\)""")]
    private static partial Regex Tier();

    [GeneratedRegex("""^\[.*\bTrait\("Tier",""", RegexOptions.Multiline)]
    private static partial Regex TierOfClass();

    [GeneratedRegex("""^\[assembly: AssemblyTrait\("Tier",""", RegexOptions.Multiline)]
    private static partial Regex TierOfAssembly();
}
