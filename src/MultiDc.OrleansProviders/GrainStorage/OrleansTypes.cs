namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Knows Orleans' transactions and event sourcing by their names, so that applications need neither package.</summary>
internal static class OrleansTypes
{
    public static bool IsTransactionalState(Type state) =>
        state is { Name: "TransactionalStateRecord`1", Namespace: "Orleans.Transactions" };

    public static bool IsOfTransactions(Type type) => type.Namespace == "Orleans.Transactions.Abstractions";

    public static bool IsTransactional(object request) => Inherits(request.GetType(), "Orleans", "TransactionRequestBase");

    public static bool IsJournal(Type state) =>
        state.Namespace is "Orleans.EventSourcing.LogStorage" or "Orleans.EventSourcing.StateStorage";

    public static bool IsJournaled(Type grain) => Inherits(grain, "Orleans.EventSourcing", "LogConsistentGrain`1");

    private static bool Inherits(Type? type, string space, string name) =>
        type is not null && ((type.Name == name && type.Namespace == space) || Inherits(type.BaseType, space, name));
}
