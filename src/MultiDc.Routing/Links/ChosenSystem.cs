namespace MultiDc.Routing.Links;

/// <summary>
/// The system that a client uses for its whole life: the first one to identify itself. Names are not enough, because many systems keep the
/// default. A client that went on to another system would split its data between the two, and trust sessions and locks that it lacks.
/// With <see cref="LinkOptions.AllowSystemChange"/>, it chooses again after its system has stopped answering.
/// </summary>
internal sealed class ChosenSystem(LinkOptions options, TimeProvider time)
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
            if (identity != 0 && identity != other && !MayChange())
            {
                return false;
            }

            identity = other;
            heardAt = time.GetTimestamp();
            return true;
        }
    }

    // Every ping identifies its gateway, so this much silence means that all gateways of the system are down.
    private bool MayChange() => options.AllowSystemChange && time.GetElapsedTime(heardAt) > options.PingInterval + options.PingTimeout;
}
