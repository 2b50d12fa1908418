using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>Puts a refusal into the result that a method returns, so that callers get it like any other outcome.</summary>
internal static class Refusals
{
    /// <summary>The result of a method that was refused.</summary>
    /// <param name="returned">What the method returns: a task of a result.</param>
    /// <param name="refusal">Why it was refused.</param>
    /// <exception cref="UnauthorizedAccessException">The result cannot say why.</exception>
    public static object As(Type returned, Rejected refusal) =>
        RefusalReplies.Create(returned, refusal) ?? throw new UnauthorizedAccessException(refusal.Detail);

    /// <summary>What came of a call, for the audit.</summary>
    public static string Describe(object? result) => result switch
    {
        OperatorReply reply => reply.Failure is { } failure ? Describe(failure) : reply.HasChanged ? "done" : "nothing to change",
        ForgetSiloReply reply => reply.Failure is { } failure ? Describe(failure) : "done",
        RebuildReport report => report.Failure is { } failure ? Describe(failure) : "begun",
        SplitReport report => report.Failure is { } failure ? Describe(failure) : "done",
        Applied => "done",
        Rejected rejected => $"rejected as {rejected.Reason}",
        Unknown => "unknown",
        _ => "answered",
    };
}
