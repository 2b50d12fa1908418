namespace MultiDc.EndToEnd.Application.Streams;

/// <summary>Feeds and reads the chains of <see cref="LinkGrain"/>.</summary>
internal sealed class Chains(IGrainFactory grains)
{
    public const int Count = 8;
    public const int Length = 3;

    public Task FeedAsync(int chain) => grains.GetGrain<ILinkGrain>($"{chain}/0").FeedAsync();

    public Task FeedAllAsync() => Task.WhenAll(Enumerable.Range(0, Count).Select(FeedAsync));

    public Task<LinkReport[][]> ReadAsync() => Task.WhenAll(Enumerable.Range(0, Count)
        .Select(chain => Task.WhenAll(Enumerable.Range(0, Length).Select(position => ReadAsync(chain, position)))));

    private async Task<LinkReport> ReadAsync(int chain, int position)
    {
        var state = await grains.GetGrain<ILinkGrain>($"{chain}/{position}").ReadAsync();
        return new(state.Count, state.Last?.SequenceNumber ?? 0, state.Violation);
    }
}
