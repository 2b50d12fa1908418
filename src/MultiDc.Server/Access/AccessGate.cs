using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Access;

/// <summary>
/// Finds out who calls and what he may do, and refuses what he may not. With <see cref="AccessMode.Report"/> it only says so.
/// </summary>
internal sealed class AccessGate(
    AccessKeeper keeper, TicketIssuer tickets, SessionProofs sessions, SiloAuthenticator silos, AuditLog audit, LoginClock clock)
{
    /// <summary>Whether rights are checked.</summary>
    public AccessMode Mode => keeper.Mode;

    /// <summary>True if requests must be checked.</summary>
    public bool IsOn => Mode != AccessMode.Off;

    /// <summary>The rights of all users.</summary>
    public AccessPolicy Policy => keeper.Policy;

    /// <summary>Knows whose session it is.</summary>
    public SessionProofs Sessions => sessions;

    /// <summary>
    /// Adds the proof whose session it is, for a user who has logged in. The mode does not matter, because sessions go on when it changes.
    /// </summary>
    public OpenSessionReply Prove(OpenSessionReply reply, OpenSessionRequest request, ShardId shard) =>
        reply.Session is { } session && Identify(request.Ticket) is { Holder: not null, IsSilo: false } user
            ? reply with { Proof = sessions.Create(shard, session, user.Name) } : reply;

    /// <summary>Finds out who has made the current call.</summary>
    /// <param name="ticket">The ticket in the request. Null or empty: the one in the request context, if there is one.</param>
    public Caller Identify(byte[]? ticket)
    {
        if (ticket is not { Length: > 0 })
        {
            if (RequestContext.Get(SignedReplica.ContextKey) is byte[] proof && silos.IsProof(new SiloCredential(proof)))
            {
                return Caller.Silo;
            }

            ticket = RequestContext.Get(IAccessGrain.TicketKey) as byte[];
        }

        return ticket is null ? Caller.Nobody
            : tickets.TryRead(ticket, out var read, out var problem) ? new(read.Holder, read.Name) { Address = read.Origin?.Address }
            : new(null, "", problem) { IsUntimely = read?.DescribeProblem(clock.GetUtcNow()) is not null };
    }

    /// <summary>What a caller may do in a keyspace. Null if he has not logged in.</summary>
    public KeyspaceRights? RightsOf(Caller caller, string keyspace) =>
        caller.Holder is null ? null
        : caller.IsSilo || Policy.IsAdministrator(caller.Name) ? KeyspaceRights.All
        : keeper.IsReady ? Policy.RightsOf(caller.Name, keyspace)
        : KeyspaceRights.None;

    /// <summary>Notes that a request is not allowed.</summary>
    /// <param name="caller">Who has made it.</param>
    /// <param name="what">What he may not do, such as <c>write key 'a' of keyspace 'orders'</c>.</param>
    /// <param name="right">The right that he lacks.</param>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="rights">The rights that he has there.</param>
    /// <returns>The refusal. Null if the request must be served all the same, because the silo only reports.</returns>
    public Rejected? Refuse(Caller caller, string what, AccessRight right, string keyspace, KeyspaceRights? rights)
    {
        var isServed = keeper.Mode != AccessMode.Enforce;
        if (caller.Holder is not null && !keeper.IsReady)
        {
            // Another silo knows, and this one will soon. So clients try again.
            return isServed ? null : new(RejectionReason.Unavailable, "this silo has not read the permissions of users yet");
        }

        if (caller.IsUntimely && !clock.IsSettled)
        {
            return isServed ? null : new(RejectionReason.Unavailable, LoginClock.NotSettled);
        }

        audit.Refused(caller, right, keyspace, isServed);
        return isServed ? null : RefusalOf(caller, what, right, keyspace, rights);
    }

    /// <summary>
    /// Checks that a caller may change rights. The mode does not matter: otherwise a stranger could give himself rights before they are
    /// enforced.
    /// </summary>
    /// <returns>The refusal. Null if he may.</returns>
    public Rejected? RequireAdministrator(Caller caller, string what)
    {
        var rights = RightsOf(caller, AccessRole.AllKeyspaces);
        if (rights?.Has(AccessRight.Admin) == true)
        {
            return null;
        }

        if (Mode != AccessMode.Off && caller.Holder is not null && !keeper.IsReady)
        {
            return new(RejectionReason.Unavailable, "this silo has not read the permissions of users yet");
        }

        audit.Refused(caller, AccessRight.Admin, AccessRole.AllKeyspaces, isServed: false);
        return RefusalOf(caller, what, AccessRight.Admin, AccessRole.AllKeyspaces, rights);
    }

    private static Rejected RefusalOf(Caller caller, string what, AccessRight right, string keyspace, KeyspaceRights? rights)
    {
        if (caller.Holder is null)
        {
            return new(
                RejectionReason.LoginRequired,
                caller.Problem is { } problem ? $"log in again to {what}: {problem}"
                    : $"log in to {what}. The client needs a certificate with the name of a user");
        }

        if (rights?.DescribePrefixes(right) is { } allowed)
        {
            return new(RejectionReason.AccessDenied, $"{caller} may not {what}, only keys that begin with {allowed}");
        }

        // Operators often pass a silo's configuration file, and thereby its certificate, without meaning to act as that silo.
        var hint = caller.HasSiloCertificate
            ? "That is a silo's certificate; to use your own, pass it with --identity. "
            : "";
        return new(
            RejectionReason.AccessDenied,
            $"{caller} may not {what}. {hint}An administrator can allow it: "
                + $"multidc access grant {Quoted(caller.Name)} {AccessRecordJson.NameOf(right)} {Quoted(keyspace)}");
    }

    /// <summary>A word as a shell needs it.</summary>
    public static string Quoted(string word) =>
        word.Length > 0 && word.All(static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '.' or '_') ? word
            : $"'{word.Replace("'", "'\\''")}'";
}
