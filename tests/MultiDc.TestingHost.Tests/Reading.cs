using MultiDc.Client;

namespace MultiDc.TestingHost.Tests;

internal static class Reading
{
    public static async Task<string?> ValueAsync(this IMultiDcClient client, string key) =>
        Assert.IsType<ReadServed>(await client.GetAsync("default", key)).Entry?.ValueText();

    /// <summary>The next changes of a watch, as <c>key=value</c>.</summary>
    public static async Task<string> NextChangeAsync(this IAsyncEnumerator<WatchBatch> watch)
    {
        do
        {
            Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
        }
        while (watch.Current.Events.Count == 0);

        return string.Join(' ', watch.Current.Events.Select(static change => $"{change.KeyText()}={change.ValueText()}"));
    }
}
