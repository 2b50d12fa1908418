using System.Collections.Immutable;
using MultiDc.Access;

namespace MultiDc.Grains;

/// <summary>
/// Logs users in, and keeps their rights. Any silo answers, whatever the key is.
/// </summary>
/// <remarks>
/// A login has two steps: the client gets a challenge, and signs it with the key of its certificate. In return it gets a ticket. It holds
/// in all datacenters. Requests carry it, see <see cref="WriteRequest.Ticket"/>. Methods without a request record, such as those of
/// <see cref="IRingGrain"/>, take it from Orleans' request context, under the name <see cref="TicketKey"/>.
/// </remarks>
[Alias("MultiDc.IAccessGrain")]
internal interface IAccessGrain : IGrainWithStringKey
{
    /// <summary>The name of the ticket in the request context.</summary>
    const string TicketKey = "multidc.ticket";

    /// <summary>Begins a login. Returns immediately.</summary>
    [Alias("BeginLogin")]
    Task<LoginChallenge> BeginLoginAsync();

    /// <summary>Ends a login.</summary>
    [Alias("Login")]
    Task<LoginReply> LoginAsync(LoginRequest request);

    /// <summary>Returns who the caller is, and the roles that apply to him.</summary>
    [Alias("DescribeCaller")]
    Task<CallerReport> DescribeCallerAsync();

    /// <summary>Returns the roles of all users.</summary>
    [Alias("GetRoles")]
    Task<RoleReport> GetRolesAsync();

    /// <summary>
    /// Gives a user a role. It replaces the one that he has for the same keyspace and prefix. All silos learn of it within seconds.
    /// </summary>
    [Alias("Grant")]
    Task<OperatorReply> GrantAsync(AccessRole role);

    /// <summary>
    /// Takes roles away from a user. All silos learn of it within seconds. If other roles still give him access there, such as those of
    /// every user, <see cref="OperatorReply.Warning"/> names them.
    /// </summary>
    /// <param name="user">The user.</param>
    /// <param name="keyspace">Only the roles for this keyspace. Null: all of his roles.</param>
    /// <param name="prefix">Only the role for this prefix. Null: all prefixes.</param>
    [Alias("Revoke")]
    Task<OperatorReply> RevokeAsync(string user, string? keyspace, string? prefix);
}

/// <summary>What a client must sign to log in.</summary>
/// <param name="Nonce">
/// The bytes to sign, after the ASCII text <c>multidc login 1</c> and a line feed: with SHA-256, and ECDSA (IEEE P1363) or RSA (PSS).
/// They are valid for a few minutes. Empty: nobody can log in.
/// </param>
/// <param name="Mode">Whether the silo checks rights.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LoginChallenge")]
internal sealed record LoginChallenge([property: Id(0)] ReadOnlyMemory<byte> Nonce, [property: Id(1)] AccessMode Mode);

/// <summary>Proves who a client is.</summary>
/// <param name="Nonce">The nonce of the challenge.</param>
/// <param name="Certificates">The client's certificate in DER, then those of intermediate authorities.</param>
/// <param name="Signature">The signature.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LoginRequest")]
internal sealed record LoginRequest(
    [property: Id(0)] ReadOnlyMemory<byte> Nonce, [property: Id(1)] ImmutableArray<ReadOnlyMemory<byte>> Certificates,
    [property: Id(2)] ReadOnlyMemory<byte> Signature);

/// <summary>The end of a login.</summary>
/// <param name="Refusal">Why there is no ticket. Null if there is one.</param>
/// <param name="User">The user. Empty if there is no ticket.</param>
/// <param name="Ticket">The ticket. It means nothing to clients.</param>
/// <param name="Lifetime">How long it is valid.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.LoginReply")]
internal sealed record LoginReply(
    [property: Id(0)] Rejected? Refusal, [property: Id(1)] string User, [property: Id(2)] ReadOnlyMemory<byte> Ticket,
    [property: Id(3)] TimeSpan Lifetime);

/// <summary>Who a caller is.</summary>
/// <param name="Mode">Whether the silo checks rights.</param>
/// <param name="User">The user. Empty if the caller has not logged in.</param>
/// <param name="IsAdministrator">True if the silo's configuration names him as an administrator, who may do everything.</param>
/// <param name="Remaining">How long his ticket is still valid.</param>
/// <param name="Roles">The roles that apply to him.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.CallerReport")]
internal sealed record CallerReport(
    [property: Id(0)] AccessMode Mode, [property: Id(1)] string User, [property: Id(2)] bool IsAdministrator,
    [property: Id(3)] TimeSpan Remaining, [property: Id(4)] ImmutableArray<AccessRole> Roles)
{
    /// <summary>Why the silo does not accept the caller's ticket. Null if it does, or if there is none.</summary>
    [Id(5)]
    public string? Problem { get; init; }

    /// <summary>
    /// The prefixes that some user may write in just one spelling. It has only those that the caller's own roles touch, and names no user.
    /// Null if the silo does not tell.
    /// </summary>
    [Id(6)]
    public IReadOnlyList<AccessRole>? CaseSensitiveRoles { get; init; }
}

/// <summary>The roles of all users.</summary>
/// <param name="Failure">Why nothing else is known. Otherwise null.</param>
/// <param name="Mode">Whether the silo checks rights.</param>
/// <param name="Administrators">The users who may do everything, by the silo's configuration.</param>
/// <param name="Roles">The roles, by user, keyspace and prefix.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.RoleReport")]
internal sealed record RoleReport(
    [property: Id(0)] WriteResult? Failure, [property: Id(1)] AccessMode Mode, [property: Id(2)] ImmutableArray<string> Administrators,
    [property: Id(3)] ImmutableArray<AccessRole> Roles);
