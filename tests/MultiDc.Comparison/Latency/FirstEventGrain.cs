using System.Collections.Concurrent;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Comparison.Latency;

[Alias("MultiDc.Comparison.IFirstEventGrain")]
internal interface IFirstEventGrain : IGrainWithStringKey;

/// <summary>The consumer of a stream that has had no event before. It tells the publisher when its handler runs.</summary>
[ImplicitStreamSubscription(Namespace)]
internal sealed class FirstEventGrain(ConcurrentDictionary<string, TaskCompletionSource> awaited)
    : Orleans.Grain, IFirstEventGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "first-event";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync(HandleAsync);

    private Task HandleAsync(string key, StreamSequenceToken? token)
    {
        if (awaited.TryRemove(key, out var handled))
        {
            handled.SetResult();
        }

        return Task.CompletedTask;
    }
}
