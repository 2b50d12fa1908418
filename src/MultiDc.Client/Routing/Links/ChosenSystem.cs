using Microsoft.Extensions.Logging;

namespace MultiDc.Routing.Links;

/// <summary>
/// The system that a client uses for its whole life: the first one to identify itself. Names are not enough, because many systems keep the
/// default. A client that went on to another system would split its data between the two, and trust sessions and locks that it lacks.
/// With <see cref="LinkOptions.AllowSystemChange"/>, it chooses again after its system has stopped answering.
/// </summary>
internal sealed partial class ChosenSystem(LinkOptions options, TimeProvider time, ILogger<ChosenSystem> logger)
{
    private readonly Lock choosing = new();
    private ulong identity;
    private long heardAt;

    /// <summary>True if the client may use a silo with this identity. Zero stands for a silo that does not know its own.</summary>
    public bool Admits(ulong other)
    {
        if (other == 0)
        {
            return true;
        }

        lock (choosing)
        {
            if (identity != 0 && identity != other)
            {
                if (!MayChange())
                {
                    return false;
                }

                LogChanged(logger);
            }

            identity = other;
            heardAt = time.GetTimestamp();
            return true;
        }
    }

    // Every ping identifies its gateway, so this much silence means that all gateways of the system are down.
    private bool MayChange() => options.AllowSystemChange && time.GetElapsedTime(heardAt) > options.PingInterval + options.PingTimeout;

    [LoggerMessage(3014, LogLevel.Warning, "This client now uses another system, because its own has stopped answering and "
        + "AllowSystemChange is set. Its earlier writes are there only if they were restored. If you did not replace the system, correct "
        + "the gateways")]
    private static partial void LogChanged(ILogger logger);
}
