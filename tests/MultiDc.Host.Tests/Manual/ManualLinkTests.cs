using System.Text.RegularExpressions;

namespace MultiDc.Host.Tests.Manual;

/// <summary>Every link leads somewhere, and every page of the manual can be found.</summary>
[Trait("Check", "true")]
public sealed partial class ManualLinkTests
{
    private const string IndexPage = "docs/README.md";

    private static readonly string[] IgnoredFolders =
        [".git", ".idea", ".run", ".tools", ".vs", "artifacts", "bin", "data", "node_modules", "obj", "results", "soak", "TestResults"];

    private static readonly Dictionary<string, ManualPage> Pages = FilesIn(Repository.Root).Where(IsMarkdown)
        .ToDictionary(static path => path, static path => ManualPage.Parse(path, Repository.Read(path)));

    [Fact]
    public void No_relative_link_or_anchor_is_broken() => AssertNone(Pages.Values.SelectMany(static page => page.Links), IsBroken);

    [Fact]
    public void The_pages_named_in_code_and_scripts_exist() => AssertNone(
        FilesIn("src").Concat(FilesIn("infra")).Where(static path => !IsMarkdown(path)).SelectMany(PagesNamedIn), IsBroken);

    [Fact]
    public void Every_page_is_two_links_from_the_README_through_the_index()
    {
        Assert.Contains(Pages["README.md"].Links, static link => link.Target == IndexPage);
        var listed = Pages[IndexPage].Links.Select(static link => link.Target).Append(IndexPage).ToHashSet();

        AssertNone(PagesOfTheManual(), page => !listed.Contains(page));
    }

    [Fact]
    public void Every_page_is_in_the_navigation_of_the_site()
    {
        const string Navigation = "docs/toc.yml";
        var links = Href().Matches(Repository.Read(Navigation))
            .Select(static match => ManualLink.Parse(Navigation, "docs", match.Groups[1].Value)).ToList();

        AssertNone(links, IsBroken);
        AssertNone(PagesOfTheManual(), page => !links.Exists(link => link.Target == page));
    }

    [Theory]
    [InlineData("[text](missing.md)", true)]
    [InlineData("![text](missing.png)", true)]
    [InlineData("[text](#missing)", true)]
    [InlineData("[two\nlines](alerts.md#missing)", true)]
    [InlineData("| A |\n|---|\n| [text](../missing.md) |", true)]
    [InlineData("[text][name]\n\n[name]: missing.md", true)]
    [InlineData("[text](alerts.md#multidcsilodown)", false)]
    [InlineData("`[text](missing.md)`", false)]
    public void The_check_recognizes_broken_links(string text, bool broken) =>
        Assert.Equal(broken, ManualPage.Parse(IndexPage, text).Links.Any(IsBroken));

    // Assert.Empty would show only the first few failures.
    private static void AssertNone<T>(IEnumerable<T> items, Func<T, bool> isWrong)
    {
        var all = items.ToList();
        Assert.NotEmpty(all);
        var wrong = all.Where(isWrong).ToList();
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    private static bool IsBroken(ManualLink link)
    {
        if (Pages.TryGetValue(link.Target, out var page))
        {
            return link.Anchor.Length > 0 && !page.Anchors.Contains(link.Anchor);
        }

        return !Path.Exists(Repository.PathOf(link.Target));
    }

    private static bool IsMarkdown(string path) => path.EndsWith(".md", StringComparison.Ordinal);

    private static IEnumerable<string> PagesOfTheManual() => FilesIn("docs").Where(IsMarkdown);

    private static IEnumerable<ManualLink> PagesNamedIn(string path) =>
        PagePath().Matches(Repository.Read(path)).Select(match => ManualLink.Parse(path, "", match.Value));

    // This does not ask Git, because the tests also run in a source archive.
    private static IEnumerable<string> FilesIn(string folder)
    {
        var path = Repository.PathOf(folder);
        var children = Directory.EnumerateDirectories(path).Where(static child => !IgnoredFolders.Contains(Path.GetFileName(child)));
        return Directory.EnumerateFiles(path).Select(ManualLink.FromRoot).Concat(children.SelectMany(FilesIn));
    }

    [GeneratedRegex(@"\bdocs/[\w/-]+\.md(#[\w-]+)?")]
    private static partial Regex PagePath();

    [GeneratedRegex(@"href: (\S+)")]
    private static partial Regex Href();
}
