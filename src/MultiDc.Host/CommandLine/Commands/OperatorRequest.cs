using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary>A request of an operator about one datacenter.</summary>
internal sealed record OperatorRequest<TReply>(
    DatacenterId Datacenter, Func<IOperatorGrain, Task<TReply>> Ask, Func<TReply, WriteResult?> FailureOf, Func<WriteResult, TReply> Failed)
    : GrainRequest<IOperatorGrain, TReply>(Datacenter, Ask, FailureOf, Failed)
    where TReply : class;

/// <summary>The requests of operators.</summary>
internal static class OperatorRequest
{
    /// <summary>Sends a request in the time that the command has left.</summary>
    public static Task<TReply> SendAsync<TGrain, TReply>(
        this GrainRequest<TGrain, TReply> request, ClientWork work, CancellationToken cancellationToken)
        where TGrain : class, IGrainWithStringKey
        where TReply : class => request.SendAsync(work.Links, work.Remaining, cancellationToken);

    /// <summary>A request that changes something.</summary>
    public static OperatorRequest<OperatorReply> Change(DatacenterId datacenter, Func<IOperatorGrain, Task<OperatorReply>> ask) =>
        new(datacenter, ask, static reply => reply.Failure, static failure => new(failure, false));

    public static OperatorRequest<ForgetSiloReply> Forget(SiloName silo) => new(
        silo.Datacenter,
        grain => grain.ForgetSiloAsync(silo.Datacenter, silo.Name),
        static reply => reply.Failure,
        static failure => new(failure, false, 0));

    public static OperatorRequest<ForgetSiloReply> Remove(SiloName silo) => new(
        silo.Datacenter,
        grain => grain.RemoveSiloAsync(silo.Datacenter, silo.Name),
        static reply => reply.Failure,
        static failure => new(failure, false, 0));

    public static OperatorRequest<BalanceReport> GetBalance(DatacenterId datacenter) => new(
        datacenter,
        grain => grain.GetBalanceAsync(datacenter),
        static reply => reply.Failure,
        static failure => new(failure, false, 0, [], [], 0, []))
    {
        IsRead = true,
    };
}
