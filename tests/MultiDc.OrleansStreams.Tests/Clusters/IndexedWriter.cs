using MultiDc.OrleansProviders;
using Orleans.Runtime.Placement;

namespace MultiDc.OrleansStreams.Tests.Clusters;

public interface IIndexedWriter : IGrainWithStringKey
{
    /// <summary>Stores the owner, and publishes the item to each stream in the same write.</summary>
    Task SetAsync(string owner, IAsyncStream<string>[] streams, string item, int padding = 0);

    /// <summary>Catches the failure of a write whose selector throws, and then tries to store the owner.</summary>
    Task SetAfterFailureAsync(string owner, IAsyncStream<string> stream, string failedItem);

    Task ReadAsync();

    /// <summary>Returns true if the grain is already there.</summary>
    Task<bool> MoveToAsync(SiloAddress silo);
}

[GenerateSerializer]
public sealed class IndexedWriterState
{
    [Id(0)]
    public string? Owner { get; set; }

    [Id(1)]
    public string? Padding { get; set; }
}

/// <summary>A grain with an outbox, and with as many indexes as a state can have.</summary>
public sealed class IndexedWriter : Grain<IndexedWriterState>, IIndexedWriter
{
    // The selectors throw for this owner.
    private const string Poison = "poison";

    public static IReadOnlyList<GrainIndex<IndexedWriter, IndexedWriterState, string>> Indexes { get; } =
    [
        .. Enumerable.Range(0, 8).Select(static number =>
            new GrainIndex<IndexedWriter, IndexedWriterState, string>($"by-owner-{number}".PadRight(40, 'x'), OwnerOf)),
    ];

    public Task SetAsync(string owner, IAsyncStream<string>[] streams, string item, int padding = 0)
    {
        State = new() { Owner = owner, Padding = new('x', padding) };
        foreach (var stream in streams)
        {
            stream.PublishWithNextWrite(item);
        }

        return WriteStateAsync();
    }

    public async Task SetAfterFailureAsync(string owner, IAsyncStream<string> stream, string failedItem)
    {
        await Assert.ThrowsAnyAsync<Exception>(() => SetAsync(Poison, [stream], failedItem));
        await SetAsync(owner, [], "");
    }

    public Task ReadAsync() => ReadStateAsync();

    public Task<bool> MoveToAsync(SiloAddress silo)
    {
        var isThere = silo.Equals(GrainContext.Address.SiloAddress);
        if (!isThere)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
            MigrateOnIdle();
        }

        return Task.FromResult(isThere);
    }

    private static string? OwnerOf(IndexedWriterState state) =>
        state.Owner == Poison ? throw new FormatException("This owner cannot be indexed.") : state.Owner;
}
