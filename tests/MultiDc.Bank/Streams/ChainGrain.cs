using MultiDc.OrleansStreams;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Bank.Streams;

internal interface IChainGrain : IGrainWithStringKey
{
    Task<int> CountAsync();

    /// <summary>Reads the stored ranges, as words of the form "PRODUCER:FIRST:LAST".</summary>
    Task<string> ReadRangesAsync();
}

/// <summary>Consecutive events of one producer.</summary>
[GenerateSerializer]
internal sealed record CountedRange(string Producer, int First, int Last);

[GenerateSerializer]
internal sealed class ChainState
{
    [Id(0)]
    public StreamSequenceToken? Token { get; set; }

    /// <summary>Unlike a total, these cannot hide a lost event behind a repeated one.</summary>
    [Id(1)]
    public List<CountedRange> Ranges { get; set; } = [];

    public void Count(NumberedEvent item)
    {
        var latest = Ranges.FindLastIndex(range => range.Producer == item.Producer);
        if (latest >= 0 && Ranges[latest].Last + 1 == item.Number)
        {
            Ranges[latest] = Ranges[latest] with { Last = item.Number };
        }
        else
        {
            Ranges.Add(new(item.Producer, item.Number, item.Number));
        }
    }
}

/// <summary>
/// Counts events and passes them on through its outbox. Its key lists the remaining homes: "dc2/dc3/7" runs in dc2 and publishes to
/// "dc3/7", which is the end of the chain. It takes batches, so that it keeps up on a slow machine.
/// </summary>
[ImplicitStreamSubscription(StreamSetup.Source), ImplicitStreamSubscription(StreamSetup.Chain)]
internal sealed class ChainGrain(
    [PersistentState("counted")] IPersistentState<ChainState> stored, EventFile events, ConsumerSettings settings)
    : Grain, IChainGrain, IStreamSubscriptionObserver, IAsyncBatchObserver<NumberedEvent>
{
    /// <summary>This key and those of the grains that follow it.</summary>
    public static string[] KeysFrom(string key)
    {
        var parts = key.Split('/');
        return [.. Enumerable.Range(0, parts.Length - 1).Select(skipped => string.Join('/', parts.Skip(skipped)))];
    }

    public Task<int> CountAsync() => Task.FromResult(stored.State.Ranges.Sum(static range => range.Last - range.First + 1));

    public async Task<string> ReadRangesAsync()
    {
        await stored.ReadStateAsync();
        return string.Join(' ', stored.State.Ranges.Select(static range => $"{range.Producer}:{range.First}:{range.Last}"));
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<NumberedEvent>().ResumeAsync(this);

    public async Task OnNextAsync(IList<SequentialItem<NumberedEvent>> items)
    {
        var before = stored.State.Token;
        var fresh = items.Where(one => !settings.ChecksTokens || before is null || one.Token.CompareTo(before) > 0).ToList();
        if (fresh.Count == 0)
        {
            return;
        }

        var next = KeysFrom(this.GetPrimaryKeyString()) is [_, var key, ..]
            ? this.GetStreamProvider(StreamSetup.Provider).GetStream<NumberedEvent>(StreamSetup.Chain, key)
            : null;
        foreach (var one in fresh)
        {
            next?.PublishWithNextWrite(one.Item);
            stored.State.Count(one.Item);
            stored.State.Token = one.Token;
        }

        await stored.WriteStateAsync();
        if (before is null)
        {
            // A fault repeats a delivery only if it comes at the right moment. This makes every run depend on the token check.
            throw new InvalidOperationException("The first delivery fails on purpose after its write.");
        }
    }

    public Task OnCompletedAsync() => Task.CompletedTask;

    public Task OnErrorAsync(Exception ex) => events.WriteErrorAsync(this.GetPrimaryKeyString(), ex);
}
