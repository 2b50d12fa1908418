using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Renderers.Html;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace MultiDc.Host.Tests.Manual;

/// <summary>The relative links of a Markdown file, and the anchors that GitHub gives its headings.</summary>
internal sealed record ManualPage(ManualLink[] Links, HashSet<string> Anchors)
{
    private static readonly MarkdownPipeline Pipeline =
        new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    public static ManualPage Parse(string path, string text)
    {
        var document = Markdig.Markdown.Parse(text, Pipeline);
        var links = document.Descendants<LinkInline>()
            .Select(static link => link.Url ?? "")
            .Where(static url => !url.Contains(':', StringComparison.Ordinal))
            .Select(url => ManualLink.Parse(path, Path.GetDirectoryName(path)!, url));
        var anchors = document.Descendants<HeadingBlock>().Select(static heading => heading.GetAttributes().Id!);
        return new([.. links], [.. anchors]);
    }
}
