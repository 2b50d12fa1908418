namespace MultiDc.AspNetCore.Shared;

/// <summary>Serves the synchronous members of interfaces.</summary>
internal static class Blocking
{
    /// <summary>Blocks the thread until the call has ended.</summary>
    public static T Wait<T>(Func<Task<T>> call) => (MayStartHere ? call() : Task.Run(call)).GetAwaiter().GetResult();

    /// <inheritdoc cref="Wait{T}"/>
    public static void Wait(Func<Task> call) => (MayStartHere ? call() : Task.Run(call)).GetAwaiter().GetResult();

    // A grain or a Blazor circuit runs one thing at a time. A call that continued there would wait for the blocked thread.
    private static bool MayStartHere => SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;
}
