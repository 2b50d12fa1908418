namespace MultiDc.Grains;

/// <summary>Puts a refusal into the reply of a grain method, so that callers get it like any other outcome.</summary>
internal static class RefusalReplies
{
    /// <param name="returned">What the method returns: a task of a reply.</param>
    /// <param name="refusal">Why the call was refused.</param>
    /// <returns>The reply. Null if it has no place for a refusal.</returns>
    public static object? Create(Type returned, Rejected refusal)
    {
        var ofRead = new ReadRejected(refusal.Reason, refusal.Detail);
        return returned.GenericTypeArguments.FirstOrDefault() switch
        {
            var reply when reply == typeof(WriteResult) => refusal,
            var reply when reply == typeof(ReadResult) => ofRead,
            var reply when reply == typeof(ScanReply) => new ScanReply([], false, ofRead),
            var reply when reply == typeof(WatchReply) => new WatchReply([], default, null, ofRead),
            var reply when reply == typeof(LoginReply) => new LoginReply(refusal, "", default, default),
            var reply when reply == typeof(OperatorReply) => new OperatorReply(refusal, false),
            var reply when reply == typeof(ForgetSiloReply) => new ForgetSiloReply(refusal, false, 0),
            var reply when reply == typeof(BalanceReport) => new BalanceReport(refusal, false, 0, [], [], 0, []),
            var reply when reply == typeof(ReplicaChangeReport) => new ReplicaChangeReport(refusal, null, []),
            var reply when reply == typeof(RebuildReport) => new RebuildReport(refusal),
            var reply when reply == typeof(SplitReport) => new SplitReport(refusal),
            var reply when reply == typeof(RoleReport) => new RoleReport(refusal, default, [], []),
            _ => null,
        };
    }

    /// <summary>The reply to a call that exceeds one of the <see cref="RequestLimits"/>.</summary>
    /// <exception cref="ArgumentException">The reply has no place for a refusal.</exception>
    public static object OfExceededLimit(Type returned, string problem) =>
        Create(returned, new(RejectionReason.InvalidArgument, problem)) ?? throw new ArgumentException(problem);
}
