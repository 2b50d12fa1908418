using System.Text.RegularExpressions;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>
/// Every test belongs to the gate, a group or the long tier. tests/run.sh finds tests by their project's name and the text of their traits,
/// so these checks reject whatever it would miss.
/// </summary>
[Trait("Check", "true")]
public sealed partial class GroupTests
{
    private static readonly string[] Groups = File.ReadAllLines(Repository.PathOf("tests", "scripts", "groups.txt"));

    [Fact]
    public void Every_test_belongs_to_a_tier_or_group_that_runs()
    {
        var problems = Sources().SelectMany(static source => Check(source.Key, source.Value)).ToArray();
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Fact]
    public void Every_group_has_tests()
    {
        var traits = Sources().Values.SelectMany(static text => LiteralTrait().Matches(text));
        Assert.Empty(Groups.Except(traits.Select(static trait => trait.Groups["value"].Value)));
    }

    [Theory]
    [InlineData("MultiDc.A.Tests", "[Fact]", null)]
    [InlineData("MultiDc.A.Tests", "[Fact, Trait(\"Tier\", \"system\"), Trait(\"Group\", \"load\")]", null)]
    [InlineData("MultiDc.A.Tests", "[Trait(\"Group\", \"Load\")]", "there is no group 'Load'")]
    [InlineData("MultiDc.A.Tests", "[assembly: AssemblyTrait(\"Group\", \"\")]", "there is no group ''")]
    [InlineData("MultiDc.A.Tests", "[Trait(\"Group\", Load)]", "cannot read")]
    [InlineData("MultiDc.A.Tests", "[Fact, Trait(\"Tier\",\"long\")]", "cannot read")]
    [InlineData("MultiDc.A.Tests", "[Trait(\"tier\", \"long\")]", "cannot read")]
    [InlineData("MultiDc.A.Tests", "[Trait(\"Check\", \"true\"), Trait(\"Orleans\", \"internals\")]", null)]
    [InlineData("MultiDc.A.Tests", "[Trait(\"Check\", \"True\")]", "cannot read")]
    [InlineData("MultiDc.A.Test", "    [Theory]", "never runs")]
    [InlineData("MultiDc.Testing", "public abstract class A\n    [Fact]", null)]
    [InlineData("MultiDc.Testing", "public abstract class A\n    [Fact, Trait(\"Tier\", \"long\")]", "does not see")]
    public void A_test_that_no_command_would_run_is_reported(string project, string source, string? expected)
    {
        var problems = Check($"{project}/A.cs", source);
        if (expected is null)
        {
            Assert.Empty(problems);
        }
        else
        {
            Assert.Contains(expected, Assert.Single(problems), StringComparison.Ordinal);
        }
    }

    private static IEnumerable<string> Check(string path, string source)
    {
        var isInTestProject = TestProject().IsMatch(path);

        // Test projects inherit the tests of abstract classes.
        if (!isInTestProject && Test().IsMatch(source) && !source.Contains("public abstract ", StringComparison.Ordinal))
        {
            yield return $"{path}: tests/run.sh never runs these tests. Move them to a project named MultiDc.*.Tests";
        }

        foreach (var trait in AnyTrait().Matches(source).Select(static match => match.Value))
        {
            var literal = LiteralTrait().Match(trait);
            var value = literal.Groups["value"].Value;
            var isGroup = literal.Groups["name"].Value == "Group";
            if (!literal.Success)
            {
                yield return $"{path}: tests/run.sh cannot read {trait}. Write the trait exactly as tests/README.md shows";
            }
            else if (isGroup && !Groups.Contains(value))
            {
                yield return $"{path}: there is no group '{value}' in tests/scripts/groups.txt";
            }
            else if (!isInTestProject)
            {
                yield return $"{path}: tests/run.sh does not see traits outside test projects";
            }
        }
    }

    private static Dictionary<string, string> Sources()
    {
        var root = Repository.PathOf("tests");
        return Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(root, file).Replace('\\', '/'))
            .Where(static path => !path.Split('/').Any(static folder => folder is "bin" or "obj" or "node_modules" or "TestResults"))
            .ToDictionary(static path => path, path => File.ReadAllText(Path.Combine(root, path)));
    }

    [GeneratedRegex(@"^MultiDc\.[^/]+\.Tests/")]
    private static partial Regex TestProject();

    [GeneratedRegex(@"^ *\[\w*(Fact|Theory)\b", RegexOptions.Multiline)]
    private static partial Regex Test();

    // In a list of attributes, and outside its strings.
    [GeneratedRegex("""Trait(?<=^ *\[(?:[^"\n]|"[^"\\\n]+")*)(Attribute)?\([^)]*\)""", RegexOptions.Multiline)]
    private static partial Regex AnyTrait();

    [GeneratedRegex("""Trait\(("(?<name>Tier|Group)", "(?<value>[^"]*)"|"Check", "true"|"Orleans", "internals")\)""")]
    private static partial Regex LiteralTrait();
}
