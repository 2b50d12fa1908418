using System.Globalization;
using System.Text.RegularExpressions;

namespace MultiDc.Host.Tests.Tidy;

/// <summary>Rules of the house that no compiler looks after.</summary>
[Trait("Check", "true")]
public sealed partial class TidyTests
{
    private const int WidestLine = 140;

    /// <summary>Event ids that stand in several places on purpose, and why.</summary>
    private static readonly Dictionary<int, string> SharedEvents = [];

    /// <summary>Whoever filters or counts log messages does so by their ids.</summary>
    [Fact]
    public void A_log_event_has_an_id_of_its_own()
    {
        var places = SourceFiles("src", "infra/wan")
            .SelectMany(static file => LogMessage().Matches(File.ReadAllText(file)).Select(match => (Id: match.Groups["id"].Value, file)))
            .ToArray();
        Assert.All(places, static place => Assert.True(place.Id.Length > 0, $"{place.file}: a LoggerMessage begins with its event id"));
        var shared = places
            .GroupBy(static place => int.Parse(place.Id, CultureInfo.InvariantCulture), static place => Path.GetFileName(place.file))
            .Where(static places => places.Count() > 1 && !SharedEvents.ContainsKey(places.Key))
            .Select(static places => $"{places.Key} in {string.Join(" and ", places)}")
            .ToArray();
        Assert.True(shared.Length == 0, $"event ids are given twice: {string.Join("; ", shared)}. Give the newer message another one.");
    }

    /// <summary>WideFiles.txt lists files that are older than this rule. MULTIDC_REWRITE=1 removes those that keep to it by now.</summary>
    [Fact]
    public void Lines_are_at_most_140_columns_wide()
    {
        var root = Repository.PathOf();
        var list = Repository.PathOf("tests", "MultiDc.Host.Tests", "Tidy", "WideFiles.txt");
        var known = File.ReadAllLines(list);
        var wide = SourceFiles("src", "infra/wan", "tests")
            .Select(file => (Name: Path.GetRelativePath(root, file).Replace('\\', '/'), Line: FirstWideLine(file)))
            .Where(static file => file.Line > 0)
            .ToArray();
        if (Environment.GetEnvironmentVariable("MULTIDC_REWRITE") == "1")
        {
            File.WriteAllLines(list, known.Intersect(wide.Select(static file => file.Name)));
        }

        var broken = wide.Where(file => !known.Contains(file.Name)).Select(static file => $"{file.Name}:{file.Line}").ToArray();
        Assert.True(broken.Length == 0, $"these lines are wider than {WidestLine} columns; break them: {string.Join(", ", broken)}");
    }

    /// <summary>CI maps the compiler's paths, so such a test would fail only there. Use <see cref="Repository"/> instead.</summary>
    [Fact]
    public void No_test_asks_the_compiler_for_its_source_path() =>
        Assert.DoesNotContain(SourceFiles("tests"), static file => SourcePathAttribute().IsMatch(File.ReadAllText(file)));

    [Theory]
    [InlineData("src/README.md")]
    [InlineData("src/CHANGING.md")]
    [InlineData("src/MultiDc.Server/README.md")]
    public void The_files_that_a_page_about_the_code_names_exist(string page)
    {
        string[] files = [.. SourceFiles("src", "infra/wan", "tests").Select(static file => file.Replace('\\', '/'))];
        string[] named = [.. NamedFile().Matches(File.ReadAllText(Repository.PathOf(page))).Select(static name => name.Groups[1].Value)];
        Assert.NotEmpty(named);
        Assert.All(named, name => Assert.Contains(
            files, file => file.EndsWith($"/{name}", StringComparison.Ordinal) || file.EndsWith($".{name}", StringComparison.Ordinal)));
    }

    /// <summary>Counted from 1; 0 if there is none.</summary>
    private static int FirstWideLine(string file) => Array.FindIndex(File.ReadAllLines(file), static line => line.Length > WidestLine) + 1;

    private static IEnumerable<string> SourceFiles(params string[] folders) => folders
        .SelectMany(static folder => Directory.EnumerateFiles(Repository.PathOf(folder), "*.cs", SearchOption.AllDirectories))
        .Where(static file => !BuildOutput().IsMatch(file));

    [GeneratedRegex(@"\[LoggerMessage\(\s*(EventId = )?(?<id>\d*)")]
    private static partial Regex LogMessage();

    [GeneratedRegex(@"CallerFilePath\w*\]")]
    private static partial Regex SourcePathAttribute();

    [GeneratedRegex(@"`([\w./]+\.cs)`")]
    private static partial Regex NamedFile();

    [GeneratedRegex(@"[\\/](bin|obj)[\\/]")]
    private static partial Regex BuildOutput();
}
