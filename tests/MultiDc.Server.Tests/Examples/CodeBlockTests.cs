using System.Text.RegularExpressions;

namespace MultiDc.Server.Tests.Examples;

[Trait("Check", "true")]
public sealed partial class CodeBlockTests
{
    // Where the regions are that its blocks are compared with; each file has tests that run them.
    private static readonly string[] Sources =
    [
        "tests/MultiDc.Server.Tests/Examples/ReadmeExamples.cs",
        "tests/MultiDc.Server.Tests/Examples/ConnectingExamples.cs",
        "tests/MultiDc.Server.Tests/Examples/LoggingClient.cs",
        "tests/MultiDc.AspNetCore.Tests/PageExamples.cs",
        "tests/MultiDc.Consul.Tests/DotNet/PageExamples.cs",
        "tests/MultiDc.Deadlines.Tests/DeadlinesPageTests.cs",
        "tests/MultiDc.Examples/ApplicationExamples.cs",
        "tests/MultiDc.Examples/IProductGrain.cs",
        "tests/MultiDc.Orleans.Tests/OrleansPage.cs",
        "tests/MultiDc.SignalR.Tests/PageExamples.cs",
        "tests/MultiDc.Host.Tests/Backups/BackupPageTests.cs",
        "tests/MultiDc.Host.Tests/Examples/ReadmeHostingExamples.cs",
        "tests/MultiDc.Host.Tests/Examples/RegistersPageTests.cs",
        "tests/MultiDc.Registers.Tests/LateWriteTests.cs",
        "tests/MultiDc.Server.Tests/Snapshots/SnapshotInMemoryTests.cs",
        "tests/MultiDc.Storage.Postgres.Tests/ReadmeExampleTests.cs",
        "tests/MultiDc.OrleansProviders.Tests/GlobalGrains/GlobalGrainsPage.cs",
        "tests/MultiDc.OrleansProviders.Tests/Moving/MovePage.cs",
        "tests/MultiDc.OrleansProviders.Tests/RoundTrips/StatePageTests.cs",
        "tests/MultiDc.OrleansProviders.Tests/Silos/Page.cs",
        "tests/MultiDc.OrleansStreams.Tests/Manual/StreamsPage.cs",
        "tests/MultiDc.TestingHost.Tests/PageExamples.cs",
        "tests/MultiDc.TestingHost.Tests/Queries/Emails.cs",
        "tests/MultiDc.TestingHost.Tests/Queries/Orders.cs",
        "tests/MultiDc.TestingHost.Tests/Queries/QueriesPage.cs",
        "tests/MultiDc.TestingHost.Tests/Queries/QueriesPageTests.cs",
        "tests/MultiDc.TestingHost.Tests/SeveralShardsTests.cs",
        "tests/MultiDc.OrleansStreams.Tests/Operations/TestingHostTests.cs",
        "tests/MultiDc.Web.Tests/ApplicationTests.cs",
    ];

    [Fact]
    public void Every_block_of_code_is_compiled_word_for_word()
    {
        var shown = Blocks().Distinct().ToArray();
        Assert.InRange(shown.Length, 8, 200);
        var compiled = Sources.SelectMany(static path => Region().Matches(Repository.Read(path)))
            .Select(static m => Unindented(m.Groups[1].Value)).ToArray();
        foreach (var block in shown)
        {
            // A region may leave out the last brace, to add to the loop that it closes.
            Assert.Contains(compiled, one => block == one || block == one + "\n}");
        }
    }

    // What the README shows and the pages under docs/ do. Whole programs are built and run by MultiDc.EndToEnd.Tests/Walk.
    private static IEnumerable<string> Blocks() => Directory.GetFiles(Repository.PathOf("docs"), "*.md", SearchOption.AllDirectories)
        .Order(StringComparer.Ordinal).Prepend("README.md")
        .SelectMany(static page => Markdown.Blocks(Repository.Read(page), "csharp")).Select(Unindented)
        .Where(static block => !block.Contains("Run();", StringComparison.Ordinal));

    private static string Unindented(string text)
    {
        var lines = text.Trim('\n').Split('\n').Select(static line => line.TrimEnd()).ToArray();
        while (lines.Length > 0 && lines[^1].Length == 0)
        {
            lines = lines[..^1];
        }

        var indent = lines.Where(static line => line.Length > 0).Min(static line => line.Length - line.TrimStart().Length);
        return string.Join('\n', lines.Select(line => line.Length == 0 ? line : line[indent..]));
    }

    [GeneratedRegex("#region [^\n]*\n(.*?)[ ]*#endregion", RegexOptions.Singleline)]
    private static partial Regex Region();
}
