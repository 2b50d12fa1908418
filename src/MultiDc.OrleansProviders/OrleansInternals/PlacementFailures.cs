using System.Diagnostics;
using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>
/// Marks the exception of a call for which Orleans has found no silo, and which has therefore not run. Orleans reports that in a diagnostic
/// event before it rejects the call. The mark is in the exception's data, so it also arrives from a gateway or a forwarding silo.
/// </summary>
internal static class PlacementFailures
{
    public static readonly NamedPackage Package = new(OrleansRuntime.Package.Name);

    private const string MarkKey = "multidc.unplaced";
    private const string Events = "Orleans.Runtime.Diagnostics.DispatcherEvents";
    private const string EventName = "SelectTargetFailed";

    private static readonly NamedMember Listener = Package.Declare(Events).Value<DiagnosticListener>("Listener");
    private static readonly NamedType Failure = Package.Declare($"{Events}+{EventName}");
    private static readonly NamedMember FailedMessage = Failure.Value<object>("Message");
    private static readonly NamedMember Cause = Failure.Value<Exception>("Exception");
    private static readonly Lock Gate = new();

    private static readonly Lazy<IDisposable> Subscription =
        new(static () => Listener.Get<DiagnosticListener>(null).Subscribe(new Observer(), static name => name == EventName));

    /// <summary>Orleans has one listener for all silos of a process, so one subscription lasts as long as the process.</summary>
    public static void StartMarking() => _ = Subscription.Value;

    public static void Mark(OrleansException exception, GrainId grain)
    {
        // The calls that wait for one grain share an exception. A second write would break the serialization of the first rejection.
        lock (Gate)
        {
            if (!exception.Data.Contains(MarkKey))
            {
                exception.Data[MarkKey] = $"{grain}";
            }
        }
    }

    public static bool IsMarked(Exception exception, GrainId grain) =>
        exception is OrleansException && exception.Data[MarkKey] is string marked && marked == $"{grain}";

    /// <summary>
    /// True if a caller might retry after this exception, so that it must not escape from a method that has run. The exception's
    /// text can only prevent a retry.
    /// </summary>
    public static bool CouldCauseRetry(Exception exception, GrainId grain) => IsMarked(exception, grain) || exception switch
    {
        SiloUnavailableException => exception.Message.EndsWith("' is shutting down.", StringComparison.Ordinal),
        OrleansException =>
            exception.Message.StartsWith($"No active nodes are compatible with grain {grain.Type} ", StringComparison.Ordinal),
        _ => false,
    };

    private sealed class Observer : IObserver<KeyValuePair<string, object?>>
    {
        public void OnNext(KeyValuePair<string, object?> value)
        {
            // Events that other subscribers have enabled arrive too.
            if (value.Key == EventName && Cause.Get<Exception>(value.Value) is OrleansException exception)
            {
                Mark(exception, OrleansRuntime.MessageTarget.Get<GrainId>(FailedMessage.Get<object>(value.Value)));
            }
        }

        public void OnError(Exception error)
        {
        }

        public void OnCompleted()
        {
        }
    }
}
