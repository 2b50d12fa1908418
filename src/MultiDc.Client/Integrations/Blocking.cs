using MultiDc.Client;
using MultiDc.Client.Hosting;

namespace MultiDc.Client.Integrations;

/// <summary>Serves the synchronous members of interfaces.</summary>
internal static class Blocking
{
    /// <summary>Blocks the thread. Under a starved pool the call may outlive this wait, so it must not use the caller's buffers.</summary>
    public static T Wait<T>(Func<Task<T>> call)
    {
        var running = MayStartHere ? call() : Task.Run(call);
        try
        {
            MultiDcBlocking.Wait(running);
            return running.Result;
        }
        catch (MultiDcOutcomeUnknownException)
        {
            _ = DiscardAsync(running);
            throw;
        }
    }

    /// <inheritdoc cref="Wait{T}"/>
    public static void Wait(Func<Task> call) => MultiDcBlocking.Wait(MayStartHere ? call() : Task.Run(call));

    // Nobody else would release a lock that comes after its caller has gone.
    private static async Task DiscardAsync<T>(Task<T> running)
    {
        await ((Task)running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (running is { IsCompletedSuccessfully: true, Result: IAsyncDisposable unwanted })
        {
            await unwanted.DisposeAsync().ConfigureAwait(false);
        }
    }

    // A grain or a Blazor circuit runs one thing at a time. A call that continued there would wait for the blocked thread.
    private static bool MayStartHere => SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;
}
