using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using MultiDc.Routing.OrleansInternals;
using MultiDc.Routing.Tls;

namespace MultiDc.Routing.Links;

/// <summary>Why a gateway does not answer, in a few words for an operator.</summary>
/// <param name="Text">The words.</param>
/// <param name="IsMistake">True if somebody must correct something, because waiting does not help.</param>
internal readonly record struct LinkTrouble(string Text, bool IsMistake = false)
{
    private const string OtherClusterMark = "it is a gateway of the Orleans cluster '";

    public static readonly LinkTrouble Closed = new("it closed the connection");

    /// <summary>
    /// The gateway closed the connection before it answered. Silos do that to clients on their silo port, and to clients of another
    /// cluster.
    /// </summary>
    public static readonly LinkTrouble ClosedAtOnce = new(
        "it closed the connection at once: perhaps this is a silo port and not a gateway port, or the datacenter has another name");

    /// <summary>The gateway answers, but knows none of MultiDc's grains.</summary>
    public static readonly LinkTrouble NoActiveSilo = new("its cluster has no active silo with MultiDc: perhaps the silo is stopping");

    /// <summary>True if nothing is known except that the answer is late, which may be this process's own fault.</summary>
    public bool IsTimeout { get; private init; }

    /// <summary>True if this process may have been too slow, for its own timeout or for that of the gateway's handshake.</summary>
    public bool MayBeOwnDelay => IsTimeout || IsUnfinishedHandshake || this == Closed || this == ClosedAtOnce;

    /// <summary>True if the gateway answers, but describes a system that this program must not use.</summary>
    public bool IsOtherSystem { get; private init; }

    private bool IsUnfinishedHandshake { get; init; }

    /// <summary>The gateway belongs to another system.</summary>
    public static LinkTrouble OtherSystem(string theirs, string ours) =>
        new($"it belongs to system '{theirs}', and MultiDc:ClusterId is '{ours}' here", true) { IsOtherSystem = true };

    /// <summary>The gateway's system has an acceptable name, but the client already uses another one.</summary>
    public static LinkTrouble SecondSystem(string theirs) => new(
        $"it belongs to another system (named '{theirs}') than the one that this client has used. Correct the gateways. If the "
        + "system was replaced, restart the client, or set AllowSystemChange", true)
    {
        IsOtherSystem = true,
    };

    /// <summary>The gateway's silo is refused by <see cref="SiloProtocol"/>.</summary>
    public static LinkTrouble OtherRelease(string refusal) => new(refusal, true) { IsOtherSystem = true };

    /// <summary>
    /// The gateway belongs to another datacenter, for example because two datacenters have the same address in the options.
    /// </summary>
    public static LinkTrouble OtherCluster(string theirs) =>
        new($"{OtherClusterMark}{theirs}': it belongs to another datacenter, or OrleansClusterId is wrong, "
            + "or its silo lacks UseMultiDc", true);

    /// <summary>The cluster that a text with <see cref="OtherCluster"/> names. Null for other texts.</summary>
    public static string? OtherClusterIn(string text) => text.Split(OtherClusterMark, 2) is [_, var rest] ? rest.Split('\'')[0] : null;

    /// <summary>Tells a caller that its request could not be sent to a datacenter, and why, if the link knows.</summary>
    public static string DescribeNotConnected(DatacenterId datacenter, IDatacenterLink? link) =>
        link?.Trouble is { } cause ? $"datacenter {datacenter} is not connected: {cause}" : $"datacenter {datacenter} is not connected";

    /// <summary>No answer came.</summary>
    public static LinkTrouble Silence(TimeSpan patience) => new($"no answer within {patience.TotalSeconds:0.###} s") { IsTimeout = true };

    /// <summary>True if Orleans did not try to connect, because the last attempt was only a moment ago. That is no news.</summary>
    public static bool IsRepetition(Exception exception) => ConnectionErrors.IsPostponed(exception.GetBaseException());

    /// <summary>Describes what an Orleans client has thrown or logged. The cause is usually the innermost exception.</summary>
    public static LinkTrouble Of(Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is TlsException insecure)
            {
                return new(insecure.Message, insecure.IsMistake) { IsUnfinishedHandshake = !insecure.IsMistake };
            }

            if (cause is SocketException socket)
            {
                return new(TextOf(socket.SocketErrorCode));
            }

            if (ConnectionErrors.FindOtherClusterId(cause) is { } theirs)
            {
                return OtherCluster(theirs);
            }

            if (ConnectionErrors.FindSocketError(cause) is { } error)
            {
                return new(TextOf(error));
            }
        }

        var innermost = exception.GetBaseException();
        if (innermost is ConnectionAbortedException || ConnectionErrors.IsClosedBeforePreamble(innermost))
        {
            return Closed;
        }

        var isTimeout = innermost is TimeoutException or OperationCanceledException || ConnectionErrors.IsTimeout(innermost);
        return isTimeout
            ? new(TextOf(SocketError.TimedOut)) { IsTimeout = true }
            : new(innermost.Message.Split('\n', 2)[0].TrimEnd('\r', ' ', '.'));
    }

    private static string TextOf(SocketError error) => error switch
    {
        SocketError.ConnectionRefused => "connection refused",
        SocketError.HostUnreachable or SocketError.NetworkUnreachable => "no route to it",
        SocketError.TimedOut => "no answer in time",
        SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown => Closed.Text,
        _ => $"socket error {error}",
    };
}
