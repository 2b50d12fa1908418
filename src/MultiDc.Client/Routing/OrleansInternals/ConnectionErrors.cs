using System.Net.Sockets;

namespace MultiDc.Routing.OrleansInternals;

/// <summary>
/// Recognizes the connection failures that Orleans distinguishes only by their wording. If the wording changes, operators see Orleans'
/// own message instead of a diagnosis.
/// </summary>
internal static class ConnectionErrors
{
    private const string SocketErrorMark = "Error: ";
    private const string ClusterMark = "Unexpected cluster id \"";

    /// <summary>True if Orleans did not try to connect, because the previous attempt has only just failed.</summary>
    public static bool IsPostponed(Exception exception) => exception.Message.Contains(", will retry after ", StringComparison.Ordinal);

    public static bool IsTimeout(Exception exception) => exception.Message.Contains(" timed out after ", StringComparison.Ordinal);

    public static bool IsClosedBeforePreamble(Exception exception) => exception.Message == "Connection terminated prematurely";

    public static SocketError? FindSocketError(Exception exception)
    {
        var at = exception.Message.LastIndexOf(SocketErrorMark, StringComparison.Ordinal);
        return at >= 0 && Enum.TryParse<SocketError>(exception.Message.AsSpan(at + SocketErrorMark.Length), out var error) ? error : null;
    }

    /// <summary>The gateway's cluster ID, if the client expected a different one.</summary>
    public static string? FindOtherClusterId(Exception exception)
    {
        var message = exception.Message;
        var start = message.IndexOf(ClusterMark, StringComparison.Ordinal) + ClusterMark.Length;
        return start >= ClusterMark.Length && message.IndexOf('"', start) is >= 0 and var end ? message[start..end] : null;
    }
}
