using Microsoft.AspNetCore.Http;

namespace MultiDc.Web.Console.Data;

/// <summary>Why the page gets no data.</summary>
/// <param name="Kind">For programs.</param>
/// <param name="Message">For people.</param>
/// <param name="MayAskLocal">True if one replica may answer the same request without a majority.</param>
internal sealed record DataProblem(string Kind, string Message, bool MayAskLocal = false);

/// <summary>Ends a request with a <see cref="DataProblem"/>.</summary>
internal sealed class DataProblemException(int status, DataProblem problem) : Exception(problem.Message)
{
    public int Status => status;

    public DataProblem Problem => problem;

    public static DataProblemException Invalid(string message) => new(StatusCodes.Status400BadRequest, new("invalid", message));

    public static DataProblemException Denied(string message) => new(StatusCodes.Status403Forbidden, new("denied", message));

    public static DataProblemException Absent() => new(StatusCodes.Status404NotFound, new("absent", "there is no such key"));

    public static DataProblemException Busy(string message) => new(StatusCodes.Status429TooManyRequests, new("busy", message));

    public static DataProblemException NoScan(string keyspace) => new(StatusCodes.Status409Conflict, new(
        "noScan", $"keyspace '{keyspace}' has registers. They cannot be listed or watched, and hold no locks. Ask for a key by its name"));

    /// <summary>What a replica's or the client's rejection means for the visitor.</summary>
    public static DataProblemException Of(RejectionReason reason, string detail, bool mayAskLocal = false) => reason switch
    {
        RejectionReason.AccessDenied or RejectionReason.LoginRequired => Denied(detail),
        RejectionReason.InvalidArgument => Invalid(detail),
        RejectionReason.Overloaded => Busy(detail),
        _ when RestoreGate.IsClosed(new ReadRejected(reason, detail)) =>
            new(StatusCodes.Status503ServiceUnavailable, new("restoring", detail)),

        // The client's own text names the other keyspaces.
        RejectionReason.UnknownKeyspace => new(StatusCodes.Status404NotFound, new("unknownKeyspace", "there is no such keyspace")),
        _ => new(
            StatusCodes.Status503ServiceUnavailable, new("noMajority", $"no majority of the replicas answers ({detail})", mayAskLocal)),
    };
}
