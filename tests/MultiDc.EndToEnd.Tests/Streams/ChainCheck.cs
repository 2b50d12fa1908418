using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Tests.Splits;
using MultiDc.Testing.Cluster;

namespace MultiDc.EndToEnd.Tests.Streams;

/// <summary>Checks the application's chains of grains, which pass numbered events on through their outboxes.</summary>
internal static class ChainCheck
{
    /// <summary>Waits until every link has counted exactly the events of its chain's first link.</summary>
    public static Task<LinkReport[][]> UntilSettledAsync(ApplicationProcess application) => UntilAsync(
        application, "all counts agree", static chains => chains.All(static links => links.All(one => one.Count == links[0].Count)));

    /// <summary>Fails as soon as a link has skipped an event or counted one twice.</summary>
    public static async Task<LinkReport[][]> UntilAsync(ApplicationProcess application, string what, Func<LinkReport[][], bool> isGood)
    {
        var chains = await Poll.UntilAsync(
            what, () => application.GetAsync<LinkReport[][]>("/chains"), seen => ViolationsOf(seen).Any() || isGood(seen), Describe,
            Until.Limit);
        Assert.Empty(ViolationsOf(chains));
        return chains;
    }

    public static string Describe(LinkReport[][] chains) =>
        string.Join(", ", chains.Select(static links => string.Join('>', links.Select(static one => one.Count))));

    private static IEnumerable<string> ViolationsOf(LinkReport[][] chains) =>
        chains.SelectMany(static links => links).Select(static one => one.Violation).OfType<string>();
}
