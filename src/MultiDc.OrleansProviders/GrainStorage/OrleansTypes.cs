using System.Collections;
using System.Reflection;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Knows Orleans' transactions and event sourcing by their names, so that applications need neither package.</summary>
internal static class OrleansTypes
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    public static bool IsTransactionalState(Type state) =>
        state is { Name: "TransactionalStateRecord`1", Namespace: "Orleans.Transactions" };

    public static bool IsOfTransactions(Type type) => type.Namespace == "Orleans.Transactions.Abstractions";

    public static bool IsTransactional(object request) => Inherits(request.GetType(), "Orleans", "TransactionRequestBase");

    public static bool IsJournal(Type state) =>
        state.Namespace is "Orleans.EventSourcing.LogStorage" or "Orleans.EventSourcing.StateStorage";

    public static bool IsJournaled(Type grain) => Inherits(grain, "Orleans.EventSourcing", "LogConsistentGrain`1");

    /// <summary>Each write of a journal flips the bit of its ClusterId. Orleans reads it to see if a failed write has landed.</summary>
    public static bool WriteBitOf(object journal, string clusterId) => Call(journal, "GetBit", clusterId) is true;

    /// <summary>When a grain's unconfirmed events without a condition were raised. Null if this version of Orleans does not tell.</summary>
    public static DateTime[]? UnconditionalEventsOf(object? grain) =>
        Call(Get(grain, "LogViewAdaptor"), "GetCurrentBatchOfUpdates") is object[] events
            ? [.. events.Where(static one => Get(one, "ConditionalPosition") is not (int and >= 0))
                .Select(static one => Get(one, "SubmissionTime") as DateTime? ?? DateTime.MaxValue)]
            : null;

    /// <summary>The prepared transactions in a transactional state.</summary>
    public static IEnumerable<object> PreparesOf(object? state) => (Get(state, "PendingStates") as IEnumerable)?.Cast<object>() ?? [];

    /// <summary>True if no transaction has committed or prepared a change of this transactional state.</summary>
    public static bool IsNeverChanged(object? state) =>
        Get(state, "CommittedSequenceId") is 0L && !PreparesOf(state).Any()
        && Get(Get(state, "Metadata"), "CommitRecords") is ICollection { Count: 0 };

    /// <summary>Ends the waits of a deactivation that has begun, as its timeout would. A second <c>Deactivate</c> does not.</summary>
    public static void CancelDeactivationWaits(IGrainContext grain) => Call(grain, "CancelPendingOperations");

    /// <summary>True if Orleans has found no silo for a call, as when its cluster stops. Only the message says so.</summary>
    public static bool IsUnplaced(Exception exception, GrainId grain) => exception is SiloUnavailableException
        ? exception.Message.EndsWith("' is shutting down.", StringComparison.Ordinal)
        : exception is OrleansException
            && exception.Message.StartsWith($"No active nodes are compatible with grain {grain.Type} ", StringComparison.Ordinal);

    /// <summary>True if the activation was asked to migrate. Orleans looks for a target only after its lifecycle has stopped.</summary>
    public static bool IsMigrating(IGrainContext grain) => Get(grain, "DehydrationContext") is not null;

    /// <summary>The silo's current compatibility strategy for an interface, which operators can change at run time.</summary>
    public static Orleans.Versions.Compatibility.ICompatibilityDirector CompatibilityOf(IServiceProvider services, GrainInterfaceType type)
    {
        var manager = typeof(Silo).Assembly.GetType("Orleans.Runtime.Versions.Compatibility.CompatibilityDirectorManager", true)!;
        return (Orleans.Versions.Compatibility.ICompatibilityDirector)Call(services.GetService(manager), "GetDirector", type)!;
    }

    /// <summary>The value of a property or field. Null if there is none.</summary>
    public static object? Get(object? owner, string name) =>
        owner?.GetType().GetProperty(name, Members)?.GetValue(owner) ?? owner?.GetType().GetField(name)?.GetValue(owner);

    private static object? Call(object? owner, string name, params object[] arguments) =>
        owner?.GetType().GetMethod(name, Members)?.Invoke(owner, arguments);

    private static bool Inherits(Type? type, string space, string name) =>
        type is not null && ((type.Name == name && type.Namespace == space) || Inherits(type.BaseType, space, name));
}
