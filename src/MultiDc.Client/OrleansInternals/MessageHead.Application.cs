namespace MultiDc.Client.OrleansInternals;

internal static partial class MessageHead
{
    // A receiver's type that is cut off after this many bytes is longer than that of any service.
    private const int LongTypeBytes = 128;

    // The type of a service begins within this many bytes, however its length is written.
    private const int TypeStartBytes = 32;

    /// <summary>
    /// Finds out why a client may not send a message through an application's gateway. Unlike <see cref="FindProblem"/>, it allows all
    /// that Orleans' own client can send, such as an observer's answer to a silo's background service.
    /// </summary>
    /// <returns>The reason. Null if it may.</returns>
    public static string? FindProblemAtApplication(ReadOnlySpan<byte> head)
    {
        var rest = head.Length > SenderAt ? head[SenderAt..] : default;
        if (!TryTake(ref rest, out var senderType) || !TryTake(ref rest, out var senderKey) || !IsClient(senderType, senderKey))
        {
            return "the message does not name a client as its sender";
        }

        if (TryTake(ref rest, out var type))
        {
            return IsOnlyForSilos(type) ? "the message is for a service that only silos may use" : null;
        }

        // The type of a generic grain can be longer than what is read.
        var isLongType = rest.Length >= LongTypeBytes && rest[..TypeStartBytes].IndexOf("sys.svc."u8) < 0;
        return isLongType ? null : "the message has no receiver";
    }

    /// <summary>
    /// True if a greeting names the client that a silo hosts, whose key is <c>hosted-ADDRESS@GENERATION</c>. The gateway would send that
    /// connection the answers to the silo's own calls.
    /// </summary>
    public static bool GreetsAsSilo(ReadOnlySpan<byte> greeting) =>
        greeting.IndexOf("hosted-"u8) is >= 0 and var start && greeting[start..].Contains((byte)'@');

    // The other services trust their callers. One of them activates any grain with the state that it is sent.
    private static bool IsOnlyForSilos(ReadOnlySpan<byte> type) =>
        type.StartsWith("sys.svc."u8)
        && !type.StartsWith("sys.svc.user."u8)
        && !type.SequenceEqual("sys.svc.manifest"u8)
        && !type.SequenceEqual("sys.svc.stream.agent"u8)
        && !type.SequenceEqual("sys.svc.canceler"u8)
        && !type.SequenceEqual("sys.svc.test.hooks"u8);
}
