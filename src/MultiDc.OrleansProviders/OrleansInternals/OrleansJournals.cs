using MultiDc.Client.OrleansInternals;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Orleans' optional package for event sourcing.</summary>
internal static class OrleansJournals
{
    public static readonly NamedPackage Package = new("Orleans.EventSourcing");
    public static readonly NamedType LogConsistentGrain = Package.Declare("Orleans.EventSourcing.LogConsistentGrain`1");
    public static readonly NamedType JournaledGrain = Package.Declare("Orleans.EventSourcing.JournaledGrain`2");
    public static readonly NamedType Provider = Package.Declare("Orleans.EventSourcing.ILogViewAdaptorFactory");
    public static readonly NamedType StoredView = Package.Declare("Orleans.EventSourcing.StateStorage.GrainStateWithMetaData`1");
    public static readonly NamedType StoredLog = Package.Declare("Orleans.EventSourcing.LogStorage.LogStateWithMetaData`1");

    private static readonly NamedType ViewProvider = Package.Declare("Orleans.EventSourcing.StateStorage.LogConsistencyProvider");
    private static readonly NamedType LogProvider = Package.Declare("Orleans.EventSourcing.LogStorage.LogConsistencyProvider");
    private static readonly NamedMember ViewBit = StoredView.Method("GetBit", typeof(string));
    private static readonly NamedMember LogBit = StoredLog.Method("GetBit", typeof(string));
    private static readonly NamedMember GrainAdaptor = JournaledGrain.Value<object>("LogViewAdaptor");
    private static readonly NamedType Adaptor = Package.Declare("Orleans.EventSourcing.Common.PrimaryBasedLogViewAdaptor`3");
    private static readonly NamedMember CurrentBatch = Adaptor.Method("GetCurrentBatchOfUpdates");
    private static readonly NamedType Submission = Package.Declare("Orleans.EventSourcing.Common.SubmissionEntry`1");
    private static readonly NamedMember Position = Submission.Value<int>("ConditionalPosition");

    /// <summary>The type that a grain storage gets. Null if the provider stores the journal in its own way.</summary>
    /// <param name="journaled">A <c>JournaledGrain</c> with its two type arguments.</param>
    /// <param name="provider">Null for Orleans' default.</param>
    public static Type? StoredTypeOf(Type journaled, object? provider)
    {
        if (provider is null || provider.GetType().Namespace == ViewProvider.Namespace)
        {
            return StoredView.Type.MakeGenericType(journaled.GenericTypeArguments[0]);
        }

        return LogProvider.Is(provider.GetType()) ? StoredLog.Type.MakeGenericType(journaled.GenericTypeArguments[1]) : null;
    }

    /// <summary>Each write of a journal flips the bit of its ClusterId. Orleans reads it to see if a failed write has landed.</summary>
    public static bool WriteBitOf(object? journal, string clusterId) =>
        journal is not null && (bool)(StoredLog.Is(journal.GetType()) ? LogBit : ViewBit).Invoke(journal, clusterId)!;

    /// <summary>A grain's unconfirmed events without a condition, newest first. Null if it has no adaptor of Orleans.</summary>
    public static IEnumerable<object>? UnconditionalEventsOf(object? grain)
    {
        var adaptor = JournaledGrain.FindIn(grain?.GetType()) is null ? null : GrainAdaptor.Get<object?>(grain);
        if (Adaptor.FindIn(adaptor?.GetType()) is null)
        {
            return null;
        }

        var events = (object[])CurrentBatch.Invoke(adaptor)!;
        return Enumerable.Range(1, events.Length).Select(i => events[^i]).Where(static one => Position.Get<int>(one) < 0);
    }
}
