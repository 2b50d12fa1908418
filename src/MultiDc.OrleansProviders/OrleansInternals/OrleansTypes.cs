namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Recognizes Orleans' types. It needs neither a host nor the optional packages.</summary>
internal static class OrleansTypes
{
    public static bool IsTransactionalState(Type state) => OrleansTransactions.Record.Is(state);

    public static bool IsOfTransactions(Type type) => type.Namespace == OrleansTransactions.Manager.Namespace;

    public static bool IsTransactional(object request) => OrleansTransactions.Request.FindIn(request.GetType()) is not null;

    public static bool IsJournal(Type state) => OrleansJournals.StoredLog.Is(state) || OrleansJournals.StoredView.Is(state);

    public static bool IsJournaled(Type grain) => OrleansJournals.LogConsistentGrain.FindIn(grain) is not null;

    /// <summary>That package is experimental and its types still change, so only its namespace is used.</summary>
    public static bool IsOfDurableState(Type? type) => type?.Namespace == "Orleans.Journaling";

    /// <inheritdoc cref="IsOfDurableState"/>
    public static bool IsOfDurableJobs(Type type) => type.Namespace == "Orleans.DurableJobs";

    /// <summary>True if Orleans has found no silo for a call to this grain, as when its cluster stops.</summary>
    public static bool IsUnplaced(Exception exception, GrainId grain) => PlacementFailures.IsMarked(exception, grain);
}
