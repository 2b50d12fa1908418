using System.Net;
using System.Text.RegularExpressions;
using MultiDc.Testing;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Console;

/// <summary>Builds the documentation site from the assemblies that this project references, and searches it in Chromium.</summary>
[Trait("Group", "integrations")]
public sealed partial class SiteTests(ITestOutputHelper output)
{
    private static readonly string Sources = Repository.PathOf("infra", "site");
    private static readonly string Site = Repository.PathOf("artifacts", "site");

    [BrowserFact]
    public async Task The_site_has_no_broken_links_and_its_search_finds_the_guides()
    {
        (await new TestProcess("bash", Path.Combine(Sources, "build.sh"), "--no-build").RunAsync()).EnsureSuccess();
        var broken = FindBrokenLinks().ToList();
        Assert.True(broken.Count == 0, string.Join('\n', broken));

        var port = TestPorts.Next();
        string[] serve = ["docfx", "serve", Site, "--hostname", "127.0.0.1", "--port", $"{port}"];
        await using var server = new TestProcess(TestProcess.Dotnet, serve) { Folder = Sources }.Start();
        await server.WaitForLineAsync("Serving");
        await Browser.LookAsync("site.mjs", $"http://127.0.0.1:{port}", output);
    }

    // docfx checks the links in the Markdown files, but not those that it generates for the API reference.
    private static IEnumerable<string> FindBrokenLinks()
    {
        var pages = Directory.GetFiles(Site, "*.html", SearchOption.AllDirectories).ToDictionary(static path => path, File.ReadAllText);
        foreach (var (path, html) in pages)
        {
            foreach (Match link in RelativeLink().Matches(html))
            {
                var file = WebUtility.UrlDecode(link.Groups["file"].Value);
                var anchor = WebUtility.UrlDecode(link.Groups["anchor"].Value);
                var target = file.Length == 0 ? path : Path.GetFullPath(file, Path.GetDirectoryName(path)!);
                var lacksAnchor = anchor.Length > 0 && pages.TryGetValue(target, out var page)
                    && !page.Contains($"id=\"{anchor}\"", StringComparison.Ordinal);
                if (lacksAnchor || !File.Exists(target))
                {
                    yield return $"{Path.GetRelativePath(Site, path)}:{link.Value}";
                }
            }
        }
    }

    [GeneratedRegex(" (href|src)=\"(?<file>[^\":#]*)(#(?<anchor>[^\"]*))?\"")]
    private static partial Regex RelativeLink();
}
