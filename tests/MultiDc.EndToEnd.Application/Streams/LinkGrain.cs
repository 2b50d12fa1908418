using System.Globalization;
using MultiDc.OrleansStreams;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.EndToEnd.Application.Streams;

internal interface ILinkGrain : IGrainWithStringKey
{
    /// <summary>Makes the first link of a chain publish its next number.</summary>
    Task FeedAsync();

    Task<LinkState> ReadAsync();
}

[GenerateSerializer]
internal sealed class LinkState
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public StreamSequenceToken? Last { get; set; }

    [Id(2)]
    public string? Violation { get; set; }
}

/// <summary>
/// Counts each event once by its token, and passes it on through the outbox. The key is CHAIN/POSITION. The first link of an odd chain is
/// a plain producer instead, so it can publish a number twice.
/// </summary>
[ImplicitStreamSubscription(Namespace)]
internal sealed class LinkGrain : Grain<LinkState>, ILinkGrain, IStreamSubscriptionObserver
{
    private const string Namespace = "link";

    private int Chain => KeyPart(0);

    private int Position => KeyPart(1);

    private bool HasPlainProducer => Chain % 2 != 0;

    private IAsyncStream<int> Next => this.GetStreamProvider(StreamSetup.Provider).GetStream<int>(Namespace, $"{Chain}/{Position + 1}");

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(OnNextAsync);

    public Task<LinkState> ReadAsync() => Task.FromResult(State);

    public async Task FeedAsync()
    {
        if (HasPlainProducer)
        {
            await Next.OnNextAsync(State.Count + 1);
        }
        else
        {
            Next.PublishWithNextWrite(State.Count + 1);
        }

        await CountAsync();
    }

    private async Task OnNextAsync(int number, StreamSequenceToken? token)
    {
        var isPublishedTwice = HasPlainProducer && Position == 1 && number == State.Count;
        if (token!.CompareTo(State.Last) <= 0 || isPublishedTwice)
        {
            return;
        }

        if (number != State.Count + 1)
        {
            State.Violation ??= $"link {this.GetPrimaryKeyString()} got {number} after {State.Count}";
        }

        if (Position < Chains.Length - 1)
        {
            Next.PublishWithNextWrite(number);
        }

        State.Last = token;
        await CountAsync();
    }

    private async Task CountAsync()
    {
        try
        {
            State.Count++;
            await WriteStateAsync();
        }
        catch
        {
            // The state in memory may be ahead of the stored one.
            DeactivateOnIdle();
            throw;
        }
    }

    private int KeyPart(int index) => int.Parse(this.GetPrimaryKeyString().Split('/')[index], CultureInfo.InvariantCulture);
}
