using System.Runtime.Serialization;
using MultiDc.OrleansProviders.OrleansInternals;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>Tells the refusal of a tick from the same exception of a nested call, which the grain has passed on.</summary>
internal static class TickRefusals
{
    /// <summary>True if the tick certainly has not run in another silo. <see cref="OpenTicks"/> knows about this silo.</summary>
    public static bool IsRefusal(Exception exception, GrainId grain)
    {
        // The guard of a global grain never lets this exception out of that grain.
        if (exception is GlobalGrainUnavailableException unavailable)
        {
            return unavailable.Grain == grain;
        }

        // Its subclass SiloUnavailableException also ends calls that were running when their silo died.
        var isRejection = exception.GetType() == typeof(OrleansMessageRejectionException);

        // Orleans creates these in the caller's silo. One that was thrown elsewhere may come from the grain's own code.
        return (isRejection || OrleansTypes.IsUnplaced(exception, grain)) && !IsRemote(exception);
    }

    private static bool IsRemote(Exception exception)
    {
#pragma warning disable SYSLIB0050, SYSLIB0051 // Nothing is serialized. No other public API tells whether there is a remote stack trace.
        var fields = new SerializationInfo(exception.GetType(), new FormatterConverter());
        exception.GetObjectData(fields, default);
#pragma warning restore SYSLIB0050, SYSLIB0051
        return fields.GetString("RemoteStackTraceString") is not null;
    }
}
