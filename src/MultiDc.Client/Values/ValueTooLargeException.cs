namespace MultiDc.Client.Values;

/// <summary>Stops the serialization of a value that exceeds the limit. The client's calls report it as their usual rejection.</summary>
internal sealed class ValueTooLargeException() : ArgumentException(Problem)
{
    public static readonly string Problem = $"the value has more than {KeyLimits.MaxValueBytes} bytes, which is the limit";

    public static Rejected Rejection => new(RejectionReason.InvalidArgument, Problem);
}
