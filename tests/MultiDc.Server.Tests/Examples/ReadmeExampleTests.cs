using System.Text.RegularExpressions;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Server.Tests.Cluster;

namespace MultiDc.Server.Tests.Examples;

[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed partial class ReadmeExampleTests(SharedCluster shared)
{
    // Where the regions are that its blocks are compared with; each file has tests that run them.
    private static readonly string[] Sources =
    [
        "tests/MultiDc.Server.Tests/Examples/ReadmeExamples.cs",
        "tests/MultiDc.Server.Tests/Examples/ConnectingExamples.cs",
        "tests/MultiDc.Server.Tests/Examples/LoggingClient.cs",
        "tests/MultiDc.AspNetCore.Tests/PageExamples.cs",
        "tests/MultiDc.Consul.Tests/DotNet/PageExamples.cs",
        "tests/MultiDc.Host.Tests/Backups/BackupPageTests.cs",
        "tests/MultiDc.Host.Tests/Examples/ReadmeHostingExamples.cs",
        "tests/MultiDc.Host.Tests/Examples/RegistersPageTests.cs",
        "tests/MultiDc.Registers.Tests/LateWriteTests.cs",
        "tests/MultiDc.Storage.Postgres.Tests/ReadmeExampleTests.cs",
        "tests/MultiDc.OrleansProviders.Tests/GlobalGrains/GlobalGrainsPage.cs",
        "tests/MultiDc.OrleansProviders.Tests/Moving/MovePage.cs",
        "tests/MultiDc.OrleansProviders.Tests/Silos/Page.cs",
        "tests/MultiDc.OrleansStreams.Tests/Manual/StreamsPage.cs",
        "tests/MultiDc.TestingHost.Tests/PageExamples.cs",
        "tests/MultiDc.TestingHost.Tests/SeveralShardsTests.cs",
        "tests/MultiDc.OrleansStreams.Tests/Operations/TestingHostTests.cs",
        "tests/MultiDc.Web.Tests/ApplicationTests.cs",
    ];

    [Fact]
    public void Every_block_of_code_is_compiled_word_for_word()
    {
        var shown = Blocks().Distinct().ToArray();
        Assert.InRange(shown.Length, 8, 100);
        var compiled = Sources.SelectMany(static path => Region().Matches(Repository.Read(path))).Select(static m => Unindented(m.Groups[1].Value)).ToArray();
        foreach (var block in shown)
        {
            // A region may leave out the last brace, to add to the loop that it closes.
            Assert.Contains(compiled, one => block == one || block == one + "\n}");
        }
    }

    [Fact]
    public async Task They_do_what_they_say()
    {
        var client = shared.Cluster.Client;
        using var locks = new MultiDcLocks(client, TimeProvider.System, Random.Shared.NextDouble);
        var examples = new ReadmeExamples(client, locks);

        var shop = client.Keyspace("default");
        Assert.Equal("hello", await ReadmeExamples.HandleAsync(client));
        Assert.Equal("""{"owner":"Ada","items":3}""", await shop.GetStringAsync("cart/42"));

        Assert.True((await ReadmeExamples.BatchAsync(shop)).Succeeded);
        var again = await ReadmeExamples.BatchAsync(shop);
        Assert.Equal((false, """{"owner":"Ada","items":3}"""), (again.Succeeded, again.Results[0].Entry!.ValueText()));
        Assert.Equal(-30, await shop.GetNumberAsync("{order-42}/total"));

        Assert.Equal((1, 2), (await ReadmeExamples.TimeToLiveAsync(shop), await ReadmeExamples.TimeToLiveAsync(shop)));
        var session = await client.GetLeaseAsync("default", "session/7", (await shop.GetEntryAsync("session/7"))!.Lease);
        Assert.Equal(30, Math.Round(session.Lease!.Remaining.TotalDays));

        await shop.PutAsync("order/2026-01-31", "tea");
        await shop.PutAsync("order/2026-02-01", "tea");
        Assert.Equal((1, 1), await ReadmeExamples.RangeAsync(shop));

        await shop.PutAsync("state", "open");
        Assert.Equal("paid", await ReadmeExamples.OutcomesAsync(client));

        await ConnectingExamples.LockAsync(locks.WithoutGuards(), static () => { });
        Assert.Equal("yes", Assert.IsType<ReadServed>(await client.GetAsync("default", "{order-42}/shipped")).Entry!.ValueText());

        Assert.Equal("host-7", (await examples.SemaphoreAndElectionAsync())?.Holder);
        Assert.Equal("42", Assert.IsType<ReadServed>(await client.GetAsync("default", "{exports}/last")).Entry!.ValueText());
        Assert.Empty(await locks.GetSemaphoreHoldersAsync("default", "exports"));
        Assert.Null(await locks.Election("default", "billing", TimeSpan.FromSeconds(10)).GetLeaderAsync());

        var begun = new TaskCompletionSource();
        var watching = examples.WatchAsync(() => begun.TrySetResult(), until: 1);
        await Task.WhenAny(begun.Task, watching).WaitAsync(MultiDcTestCluster.Patience);
        await client.PutAsync("default", "cart/43", "1 item");
        Assert.Equal("default", WatchToken.Parse(await watching.WaitAsync(MultiDcTestCluster.Patience)).Keyspace);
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
