using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Routing.Tls;

/// <summary>Decides who may use the Orleans ports of an application, by the permissions in one of its keyspaces. Pure.</summary>
internal sealed record ApplicationAccess(string Application, string Keyspace)
{
    /// <summary>
    /// The prefix that a user must be allowed to write. No key has the gateway's, so a web tier can have that permission without any on
    /// data. Reading is not enough, because a grain call can change state.
    /// </summary>
    public string PrefixOf(SiloPort port) => port == SiloPort.Silo ? $"{Application}/" : $"{Application}/clients/";

    /// <summary>Why a user may not use the port, as the rest of a sentence about "the certificate". Null if the user may.</summary>
    public string? FindProblem(CallerReport user, SiloPort port)
    {
        if (user.Problem is { } problem)
        {
            return $"is refused by MultiDc: {problem}";
        }

        if (user.Mode != AccessMode.Enforce || user.IsAdministrator || user.Roles.Any(role => Allows(role, port)))
        {
            return null;
        }

        return DescribeLack(user.User, port);
    }

    /// <summary>Says which permission a user lacks, in the same form.</summary>
    public string DescribeLack(string user, SiloPort port) =>
        $"is of user '{user}', who is no {(port == SiloPort.Silo ? "silo" : "client")} of application '{Application}'. That requires "
        + $"permission to write '{PrefixOf(port)}' in keyspace '{Keyspace}'";

    private bool Allows(AccessRole role, SiloPort port) =>
        role.Right >= AccessRight.Write && (role.Keyspace == Keyspace || role.Keyspace == AccessRole.AllKeyspaces)
        && PrefixOf(port).StartsWith(role.Prefix, StringComparison.Ordinal);
}
