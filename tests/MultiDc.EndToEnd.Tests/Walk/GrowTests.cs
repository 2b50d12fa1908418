using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace MultiDc.EndToEnd.Tests.Walk;

/// <summary>The page about growing, walked with real silos: silos are added, drained, replaced and lost.</summary>
[Trait("Group", "operations")]
public sealed partial class GrowTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Every_command_of_the_page_does_what_it_says()
    {
        var page = Repository.PathOf("docs", "operate", "grow.md");
        await using var newcomer = new Newcomer(output);
        newcomer.LinkTool();
        Directory.CreateDirectory(newcomer.PathOf("grow"));
        var text = await File.ReadAllTextAsync(page);
        await File.WriteAllTextAsync(newcomer.PathOf("grow/grow.json"), Markdown.Blocks(text, "json")[0]);
        string[] logs = [];
        foreach (Match heading in Heading().Matches(text))
        {
            logs = [.. Directory.GetFiles(newcomer.PathOf("grow"), "*.log").Select(File.ReadAllText)];
            await newcomer.FollowAsync(PageWalk.StepsOf(page, heading.Value));
        }

        // With the default levels, or the last word on a refilled replica would be the warning that it may not take part.
        Assert.Contains(logs, static log => log.Contains(" votes again", StringComparison.Ordinal));
        Assert.False(Directory.Exists(newcomer.PathOf("grow")));
    }

    [GeneratedRegex("^## .*$", RegexOptions.Multiline)]
    private static partial Regex Heading();
}
