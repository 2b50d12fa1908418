using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Runtime.Messaging;
using Orleans.Storage;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>Tells failures of the infrastructure from those that an event has caused.</summary>
internal static class Outages
{
    public static bool IsOutage(Exception exception) => CausesOf(exception).Any(static cause => cause switch
    {
        MultiDcRejectedException rejected => rejected.IsTransient,
        MultiDcUnavailableException unavailable => new MultiDcRejectedException(unavailable.Reason, "").IsTransient,
        StreamRejectedException rejected => rejected.Reason != StreamRejectionReason.LimitExceeded,
        MultiDcOutcomeUnknownException or StreamOutcomeUnknownException or GlobalGrainException or InconsistentStateException => true,
        SiloUnavailableException or OrleansMessageRejectionException or ConnectionFailedException => true,
        _ => OrleansTransactions.InDoubt.Is(cause.GetType()) || OrleansTransactions.Transient.FindIn(cause.GetType()) is not null,
    });

    /// <summary>Orleans wraps the exceptions of storage providers.</summary>
    public static IEnumerable<Exception> CausesOf(Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            yield return cause;
        }
    }
}
