namespace MultiDc.Routing;

/// <summary>Begins work that goes on in the background.</summary>
internal static class Background
{
    // Suppressing the flow is not enough: the work would adopt the context of whoever completes its first wait.
    private static readonly ExecutionContext Empty = CaptureEmpty();

    /// <summary>
    /// Begins something that outlives the request that needed it first. Otherwise all that it ever does would belong to its trace, and
    /// would keep its request context alive.
    /// </summary>
    public static T Begin<T>(Func<T> begin)
    {
        T begun = default!;
        ExecutionContext.Run(Empty, _ => begun = begin(), null);
        return begun;
    }

    // .NET does not expose its empty context. A thread that inherits none has it.
    private static ExecutionContext CaptureEmpty()
    {
        var captured = new ExecutionContext?[1];
        var thread = new Thread(Capturing.Into);
        thread.UnsafeStart(captured);
        thread.Join();
        return captured[0]!;
    }

    // A class of its own, because a thread that calls this class waits until its fields are set.
    private static class Capturing
    {
        public static void Into(object? captured) => ((ExecutionContext?[])captured!)[0] = ExecutionContext.Capture();
    }
}
