namespace MultiDc.Consul.Basics;

/// <summary>Ends a request with a status code and a sentence.</summary>
internal sealed class RefusedException(int status, string message) : Exception(message)
{
    public int Status => status;

    /// <summary>Why MultiDc has rejected a call. Null if the refusal has another cause.</summary>
    public RejectionReason? Reason { get; private init; }

    public static RefusedException BadRequest(string message) => new(400, message);

    public static RefusedException Denied(string message) => new(403, $"Permission denied: {message}");

    public static RefusedException NotFound(string message) => new(404, message);

    public static RefusedException TooLarge(string message) => new(413, message);

    /// <summary>Clients try again only after 500. After one 503 or 429, Patroni demotes a healthy primary.</summary>
    public static RefusedException Failed(string message) => new(500, message);

    public static RefusedException Of(RejectionReason reason, string detail) => reason switch
    {
        RejectionReason.Unavailable or RejectionReason.NotLeader or RejectionReason.NotReady or RejectionReason.TooStale =>
            new(500, $"No cluster leader: {detail}") { Reason = reason },
        RejectionReason.InvalidArgument or RejectionReason.OutOfRange => new(400, detail) { Reason = reason },
        RejectionReason.AccessDenied or RejectionReason.LoginRequired =>
            new(500, $"MultiDc refuses the client of this process: {detail}") { Reason = reason },
        _ => new(500, detail) { Reason = reason },
    };
}
