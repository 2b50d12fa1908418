using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client.OrleansInternals;
using MultiDc.Server.Control;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.Server.Tests.OrleansInternals;

/// <summary>This also fails if a new version of Orleans keeps its pools elsewhere.</summary>
[Trait("Orleans", "internals")]
[Trait("Check", "true")]
public sealed class CallPoolsTests
{
    private const int Calls = 1_000;

    [Fact]
    public void A_thread_that_only_gets_answers_keeps_few_objects_of_their_calls()
    {
        using var services = new ServiceCollection().AddLogging().AddSerializer().BuildServiceProvider();
        _ = ActivatorUtilities.CreateInstance<MemoryKeeper>(services);

        Assert.Equal(CallPools.MostObjectsOfThread, CountKept(ResponseCompletionSourcePool.Get, ResponseCompletionSourcePool.Return));
        Assert.Equal(CallPools.MostObjectsOfThread, CountKept<ImmutableArray<bool>>());
        Assert.Equal(CallPools.MostObjectsOfThread, CountKept<WriteResult>());

        // If Orleans bounds other results too, CallPools can go.
        Assert.Equal(Calls, CountKept<CallPoolsTests>());
    }

    private static int CountKept<TResult>() => CountKept(ResponseCompletionSourcePool.Get<TResult>, ResponseCompletionSourcePool.Return);

    private static int CountKept<T>(Func<T> take, Action<T> giveBack)
    {
        var taken = Enumerable.Range(0, Calls).Select(_ => take()).ToList();
        taken.ForEach(giveBack);
        return Enumerable.Range(0, Calls).Count(_ => taken.Contains(take()));
    }
}
