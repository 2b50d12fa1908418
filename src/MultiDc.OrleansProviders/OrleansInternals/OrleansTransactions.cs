using System.Collections;
using System.Reflection;
using MultiDc.Client.OrleansInternals;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>Orleans' optional package for transactions.</summary>
internal static class OrleansTransactions
{
    public const string Prepared = "Prepared";
    public const string PrepareAndCommit = "PrepareAndCommit";
    public const string Ping = "Ping";
    public const string Confirm = "Confirm";

    public static readonly NamedPackage Package = new("Orleans.Transactions");
    public static readonly NamedType Request = Package.Declare("Orleans.TransactionRequestBase");
    public static readonly NamedType MethodAttribute = Package.Declare("Orleans.TransactionAttribute");
    public static readonly NamedType Record = Package.Declare("Orleans.Transactions.TransactionalStateRecord`1");
    public static readonly NamedType Manager = Package.Declare($"{Abstractions}.ITransactionManagerExtension");
    public static readonly NamedType Configuration = Package.Declare($"{Abstractions}.ITransactionalStateConfiguration");
    public static readonly NamedMember StorageName = Configuration.Value<string>("StorageName");
    public static readonly NamedMember StateName = Configuration.Value<string>("StateName");
    public static readonly NamedType Transient = Package.Declare("Orleans.Transactions.OrleansTransactionTransientFailureException");
    public static readonly NamedType InDoubt = Package.Declare("Orleans.Transactions.OrleansTransactionInDoubtException");
    public static readonly NamedType Options = Package.Declare("Orleans.Configuration.TransactionalStateOptions");
    public static readonly NamedMember PingPeriod = Options.Value<TimeSpan>("RemoteTransactionPingFrequency");

    private const string Abstractions = "Orleans.Transactions.Abstractions";
    private const int StateArgument = 0;
    private const int TransactionArgument = 1;

    private static readonly string[] LastMessages = [Confirm, "Cancel", "Abort", "CommitReadOnly"];
    private static readonly NamedMember RequestInfo = Request.Value<object>("TransactionInfo");
    private static readonly NamedMember NeedsTransaction = Request.Value<bool>("IsTransactionRequired");
    private static readonly NamedType TransactionResponse = Package.Declare("Orleans.TransactionResponse");
    private static readonly NamedMember InnerResponse = TransactionResponse.Value<Response>("InnerResponse");
    private static readonly NamedMember InfoId = Package.Declare("Orleans.Transactions.TransactionInfo").Value<Guid>("TransactionId");
    private static readonly NamedMember PendingStates = Record.Value<IEnumerable>("PendingStates");
    private static readonly NamedMember CommittedSequence = Record.Value<long>("CommittedSequenceId");
    private static readonly NamedMember CommittedState = Record.Value<object>("CommittedState");
    private static readonly NamedMember RecordMetadata = Record.Value<object>("Metadata");
    private static readonly NamedType Metadata = Package.Declare($"{Abstractions}.TransactionalStateMetaData");
    private static readonly NamedMember CommitRecords = Metadata.Value<ICollection>("CommitRecords");
    private static readonly NamedType Prepare = Package.Declare($"{Abstractions}.PendingTransactionState`1");
    private static readonly NamedMember PrepareId = Prepare.Value<string>("TransactionId");
    private static readonly NamedMember PreparedState = Prepare.Value<object>("State");
    private static readonly NamedMember PrepareTime = Prepare.Value<DateTime>("TimeStamp");
    private static readonly NamedMember PrepareManager = Prepare.Value<object>("TransactionManager");
    private static readonly NamedType Participant = Package.Declare("Orleans.Transactions.ParticipantId");
    private static readonly NamedMember ParticipantName = Participant.Value<string>("Name");
    private static readonly NamedMember ParticipantGrain = Participant.Value<GrainReference>("Reference");
    private static readonly NamedMember ParticipantRoles = Participant.Value<Enum>("SupportedRoles");
    private static readonly NamedType Status = Package.Declare("Orleans.Transactions.TransactionalStatus");
    private static readonly NamedMember CommitFailure = Status.Value<Enum>("CommitFailure");
    private static readonly NamedMember Vote = Manager.Method(Prepared, typeof(string), typeof(Guid), typeof(DateTime), null, null);

    private static readonly NamedMember NewParticipant =
        Participant.Method(ConstructorInfo.ConstructorName, typeof(string), typeof(GrainReference), null);

    private static readonly NamedMember Commit =
        Manager.Method(PrepareAndCommit, typeof(string), typeof(Guid), null, typeof(DateTime), null, typeof(int));

    // Filters only recognize these.
    static OrleansTransactions()
    {
        Package.Declare($"{Abstractions}.ITransactionalState`1");
        var resource = Package.Declare($"{Abstractions}.ITransactionalResourceExtension");
        resource.Call<string>(Confirm, StateArgument);
        Array.ForEach(LastMessages, name => resource.Call<Guid>(name, TransactionArgument));
        Manager.Call<string>(Ping, StateArgument);
        Manager.Call<Guid>(Ping, TransactionArgument);
    }

    /// <summary>The name of the state that a Ping or Confirm is for.</summary>
    public static string StateOf(IGrainCallContext call) => (string)call.Request.GetArgument(StateArgument)!;

    /// <summary>The transaction of a Ping, Prepared or PrepareAndCommit.</summary>
    public static Guid TransactionOf(IGrainCallContext call) => (Guid)call.Request.GetArgument(TransactionArgument)!;

    /// <summary>Null if the request has no part in a transaction.</summary>
    public static TransactionCall? Describe(IInvokable request)
    {
        // Only the first check is cheap enough for every call.
        if (request is not IOutgoingGrainCallFilter || !OrleansTypes.IsTransactional(request))
        {
            return null;
        }

        if (OrleansTypes.IsOfTransactions(request.GetInterfaceType()) && request.GetArgument(TransactionArgument) is Guid id)
        {
            var isLast = request.GetMethodName() == PrepareAndCommit || LastMessages.Contains(request.GetMethodName());
            return new(isLast ? TransactionStep.End : TransactionStep.Prepare, id);
        }

        if (RequestInfo.Get<object?>(request) is { } info)
        {
            return new(TransactionStep.Join, InfoId.Get<Guid>(info));
        }

        return NeedsTransaction.Get<bool>(request) ? new(TransactionStep.Begin, Guid.Empty) : null;
    }

    /// <summary>True if a transactional method has thrown. Its response hides that from call filters.</summary>
    public static bool HasFailed(Response response) =>
        TransactionResponse.Is(response.GetType()) && InnerResponse.Get<Response>(response).Exception is not null;

    /// <summary>The prepared transactions in a transactional state.</summary>
    public static IEnumerable<object> PreparesOf(object? state) =>
        state is null ? [] : PendingStates.Get<IEnumerable?>(state)?.Cast<object>() ?? [];

    /// <summary>The committed state and then the prepared ones, which have the following sequence numbers.</summary>
    public static IEnumerable<object?> StatesOf(object state) =>
        PreparesOf(state).Select(static prepare => PreparedState.Get<object?>(prepare)).Prepend(CommittedState.Get<object?>(state));

    public static long CommittedNumberOf(object state) => CommittedSequence.Get<long>(state);

    public static Guid IdOf(object prepare) => Guid.Parse(PrepareId.Get<string>(prepare));

    /// <summary>True if no transaction has committed or prepared a change of this transactional state.</summary>
    public static bool IsNeverChanged(object? state) => state is not null && CommittedSequence.Get<long>(state) == 0
        && !PreparesOf(state).Any()
        && RecordMetadata.Get<object?>(state) is { } metadata && CommitRecords.Get<ICollection?>(metadata) is { Count: 0 };

    /// <summary>Aborts the call's transaction if it still holds the manager's lock. One in the commit queue is not affected.</summary>
    /// <remarks>
    /// A manager answers a Ping with an abort if the transaction has not reached its commit queue. But it keeps the lock and the vote of
    /// the participant, so a slow PrepareAndCommit would still commit, without that participant. This must run before each Ping.
    /// </remarks>
    public static Task BreakLockAsync(IIncomingGrainCallContext call)
    {
        // Null becomes an access count of zero, which no lock matches. Unlike Abort, this also answers a PrepareAndCommit that waits.
        var noWriters = Activator.CreateInstance(typeof(List<>).MakeGenericType(Participant.Type));
        object?[] arguments = [StateOf(call), TransactionOf(call), null, DateTime.MinValue, noWriters, int.MaxValue];
        return (Task)Commit.Invoke(call.Request.GetTarget(), arguments)!;
    }

    /// <summary>Tells the manager of a prepared transaction, if it names one, that a participant has failed.</summary>
    public static void VoteAgainst(object prepare, GrainReference participant, string stateName)
    {
        var manager = PrepareManager.Get<object>(prepare);
        if (ParticipantGrain.Get<GrainReference?>(manager) is not { } reference)
        {
            return;
        }

        object?[] arguments =
        [
            ParticipantName.Get<string>(manager), IdOf(prepare), PrepareTime.Get<DateTime>(prepare),
            NewParticipant.Construct(stateName, participant, ParticipantRoles.Get<Enum>(manager)), CommitFailure.Get<Enum>(null),
        ];
        (Vote.Invoke(reference.AsReference(Manager.Type), arguments) as Task)?.Ignore();
    }
}
