using MultiDc.Grains;
using MultiDc.Routing.Certificates;

namespace MultiDc.Server.Diagnostics.Reconnecting;

/// <summary>Why a new connection could not replace an open one.</summary>
/// <param name="Fault">The kind of cause.</param>
/// <param name="Cause">The cause, for operators. "It" is the other end.</param>
internal sealed record ProbeFailure(LinkFault Fault, string Cause)
{
    /// <summary>Judges who has answered. Null if it is the silo of the open connection, or another one of its cluster.</summary>
    /// <param name="answer">The answer.</param>
    /// <param name="system">This silo's system.</param>
    /// <param name="cluster">The Orleans cluster that the gateway should lead to.</param>
    /// <param name="openSilo">The silo of the open connection.</param>
    /// <param name="hasSameKey">Whether the answer's proof is valid.</param>
    public static ProbeFailure? Of(ProbeAnswer answer, string system, string cluster, string openSilo, bool hasSameKey)
    {
        if (answer.System != system)
        {
            return new(LinkFault.Address, $"it now leads to system {ForeignText.Quoted(answer.System)}, and this is '{system}'");
        }

        if (answer.Cluster != cluster)
        {
            return new(
                LinkFault.Address,
                $"it now leads to datacenter {ForeignText.Quoted(answer.Datacenter)} in Orleans cluster "
                + $"{ForeignText.Quoted(answer.Cluster)}, and not to cluster '{cluster}'");
        }

        var silo = ForeignText.Quoted(answer.Address);
        if (!hasSameKey)
        {
            return new(LinkFault.Key, $"it now leads to the silo at {silo}, which has a different MultiDc:SiloKey");
        }

        if (!answer.KnowsOpenSilo)
        {
            return new(
                LinkFault.Conflict,
                $"it now leads to a second silo at {silo}, which does not form one cluster with the silo at '{openSilo}' that is in use");
        }

        return null;
    }

    /// <summary>Combines the results of all addresses of a name. A link uses any address that works, but two clusters must not.</summary>
    public static ProbeFailure? OfAddresses(IReadOnlyList<ProbeFailure?> results)
    {
        if (results.FirstOrDefault(static one => one?.Fault == LinkFault.Conflict) is { } conflict)
        {
            return conflict;
        }

        if (results.Contains(null))
        {
            return null;
        }

        return results.FirstOrDefault(static one => one?.Fault != LinkFault.Network) ?? results[0];
    }
}
