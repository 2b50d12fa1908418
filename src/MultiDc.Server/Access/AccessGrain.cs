using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Access;

/// <inheritdoc/>
/// <remarks>Every silo has an activation of its own, as with <c>PingGrain</c>.</remarks>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class AccessGrain(
    AccessKeeper keeper, TokenKeeper tokens, AccessGate gate, LoginHandler desk, TicketIssuer tickets, AuditLog audit, LoginClock time)
    : Grain, IAccessGrain
{
    public Task<LoginChallenge> BeginLoginAsync() => Task.FromResult(desk.Begin());

    public Task<LoginReply> LoginAsync(LoginRequest request) => Task.FromResult(desk.End(request));

    public Task<CallerReport> DescribeCallerAsync()
    {
        var (caller, policy) = (gate.Identify(null), keeper.Policy);
        if (caller.Holder is null)
        {
            return Task.FromResult(new CallerReport(keeper.Mode, "", false, TimeSpan.Zero, []) { Problem = caller.Problem });
        }

        var remaining = RequestContext.Get(IAccessGrain.TicketKey) is byte[] shown && tickets.TryRead(shown, out var ticket, out _)
            ? ticket.End - time.GetUtcNow() : TimeSpan.Zero;
        return Task.FromResult(policy.Describe(keeper.Mode, caller.Name, caller.IsSilo) with
        {
            Remaining = remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero,
        });
    }

    public async Task<RoleReport> GetRolesAsync()
    {
        if (gate.RequireAdministrator(Identify(), "see the roles of all users") is { } refusal)
        {
            return new(refusal, keeper.Mode, [], []);
        }

        // The silo's own copy may lag by a second, and a silo that does not check rights has none.
        var record = AccessRecord.Empty;
        var (outcome, _) = await keeper.ChangeAsync(now => record = now);
        return new(
            outcome is Applied ? null : outcome, keeper.Mode, [.. keeper.Administrators.Order(StringComparer.Ordinal)], record.Roles);
    }

    public Task<OperatorReply> GrantAsync(AccessRole role) => ChangeAsync(
        $"grant {role?.User} {AccessRecordJson.NameOf(role?.Right ?? default)} {role?.Keyspace} '{role?.Prefix}'",
        record => record.With(role!), role is null ? "the role is missing" : role.DescribeProblem() ?? DescribeLocks(role.Prefix));

    public Task<OperatorReply> RevokeAsync(string user, string? keyspace, string? prefix) => ChangeAsync(
        $"revoke {user} {keyspace ?? "everything"}{(prefix is null ? "" : $" '{prefix}'")}",
        record => record.Without(user, keyspace, prefix),
        keeper.Administrators.Contains(user) ? $"'{user}' may do everything by the silos' configuration. Remove the user from "
            + "MultiDc:Access:Administrators in all silos first" : null,
        record => KeptAccess.Describe(record, user, keyspace, prefix),
        tokensOf: keyspace is null && prefix is null ? user : null);

    private Caller Identify() => gate.Identify(null) with { Source = ClientAddresses.CurrentSource };

    // The keys of locks are among the others.
    private static string? DescribeLocks(string prefix) =>
        prefix.Length is > 0 and < 8 && "multidc.".StartsWith(prefix, StringComparison.Ordinal)
            ? $"the prefix '{prefix}' would also cover all locks, because their keys begin with 'multidc.'. Use a longer one" : null;

    // A token that outlived its user would gain whatever is later granted to that name. So the tokens of "tokensOf" are deleted too.
    private async Task<OperatorReply> ChangeAsync(
        string what, Func<AccessRecord, AccessRecord> change, string? problem, Func<AccessRecord, string?>? warn = null,
        string? tokensOf = null)
    {
        var caller = Identify();
        if (gate.RequireAdministrator(caller, "change permissions") is { } refusal)
        {
            audit.Changed(caller, what, Refusals.Describe(refusal), isAllowed: false);
            return new(refusal, false);
        }

        string? warning = null;
        var refused = problem is null ? null : new Rejected(RejectionReason.InvalidArgument, problem);
        var (outcome, hasChanged) = refused is not null
            ? (refused, false)
            : await keeper.ChangeAsync(ChangeRoles, tokensOf is null ? null : () => tokens.PlanAsync(RemoveTokens));
        var reply = new OperatorReply(refused ?? (outcome is Applied ? null : outcome), hasChanged);
        audit.Changed(caller, what, Refusals.Describe(reply));
        return reply.Failure is null ? reply with { Warning = warning } : reply;

        AccessRecord ChangeRoles(AccessRecord record)
        {
            var after = change(record);
            refused = record.HasAdministrator && !after.HasAdministrator && !keeper.Administrators.Any()
                ? new(RejectionReason.PreconditionFailed, "then nobody could change permissions any more. Give somebody else that "
                    + "permission first, or list a user in MultiDc:Access:Administrators")
                : null;
            warning = warn?.Invoke(after);
            return refused is null ? after : record;
        }

        TokenRecord RemoveTokens(TokenRecord record) => refused is null ? record.WithoutUser(tokensOf!) : record;
    }
}
