namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>
/// Ends a write as soon as the state is known to exceed the limit, so that its cost does not grow with the excess. The message continues a
/// sentence that begins with the state.
/// </summary>
internal sealed class StateTooLargeException(long bytes)
    : Exception($"has at least {bytes} bytes; at most {LargeState.MaxBytes} are allowed.")
{
    public static void ThrowIfExceeded(long bytes)
    {
        if (bytes > LargeState.MaxBytes)
        {
            throw new StateTooLargeException(bytes);
        }
    }

    /// <summary>False for the exceptions after which no other way of storing the state is tried.</summary>
    public static bool AllowsAnotherAttempt(Exception exception) =>
        exception is not OutOfMemoryException && exception.GetBaseException() is not StateTooLargeException;
}
