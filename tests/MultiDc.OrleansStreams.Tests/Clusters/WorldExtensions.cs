using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansStreams.Tests.Clusters;

internal static class WorldExtensions
{
    /// <summary>Compares the first arrival of each line, because a new activation of a consumer may get an event again.</summary>
    public static async Task ExpectAtLeastOnceAsync(this World world, string key, params string[] lines)
    {
        await world.UntilAsync(() => world.Journal[key].Contains(lines[^1]) || world.Journal[key].Except(lines).Any());
        Assert.Equal(lines, world.Journal[key].Distinct());
    }

    public static string StatePrefix(this IAddressable grain) => $"app/state/{ApplicationKeys.TagOf(grain.GetGrainId())}/";
}
