using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Access;

/// <inheritdoc/>
/// <remarks>Every silo has an activation of its own, as with <see cref="AccessGrain"/>.</remarks>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class TokenGrain(
    TokenKeeper tokens, AccessKeeper rights, AccessGate gate, CertificateLogin login, TrustedAuthorities authorities, AuditLog audit,
    ClientAddresses addresses, TimeProvider time)
    : Grain, ITokenGrain
{
    private Caller Caller => gate.Identify(null) with { Source = ClientAddresses.CurrentSource };

    public Task<CallerReport> IdentifyAsync(VisitorProof proof)
    {
        var nobody = new CallerReport(rights.Mode, "", false, TimeSpan.Zero, []);
        if (rights.Mode == AccessMode.Off || proof is null or { TokenHash.IsEmpty: true, Certificate.IsEmpty: true })
        {
            return Task.FromResult(nobody);
        }

        var (user, problem) = UserOf(proof);
        if (problem is not null)
        {
            audit.RefusedLogin(addresses.Find(ClientAddresses.CurrentSource), $"a visitor over HTTP, or of an application: {problem}");
            return Task.FromResult(nobody with { Problem = problem });
        }

        var policy = rights.IsReady ? rights.Policy : throw NotRead("permissions");
        return Task.FromResult(policy.Describe(rights.Mode, user));
    }

    public Task<OperatorReply> CreateTokenAsync(string id, string user, ReadOnlyMemory<byte> tokenHash)
    {
        var token = new KeptToken(id, user, Convert.ToHexStringLower(tokenHash.Span), time.GetUtcNow().ToUnixTimeSeconds());
        return ChangeAsync(
            $"create token {Shown(id)} for {user}", token.DescribeProblem(), record => record.With(token),
            after => after.Tokens.Any(one => (one.Id, one.User, one.Sha256) == (id, user, token.Sha256))
                ? null : "another token has the same id or the same text");
    }

    public Task<OperatorReply> RevokeTokenAsync(string id) =>
        ChangeAsync($"revoke token {Shown(id)}", TokenInfo.IsId(id) ? null : KeptToken.WrongId, record => record.Without(id));

    public async Task<TokenReport> GetTokensAsync()
    {
        if (gate.RequireAdministrator(Caller, "see the tokens of users") is { } refusal)
        {
            return new(refusal, []);
        }

        // The silo's own copy may lag by a second, and a silo that does not check rights has none.
        var record = TokenRecord.Empty;
        var (outcome, _) = await tokens.ChangeAsync(now => record = now);
        return new(outcome is Applied ? null : outcome, [.. record.Tokens.Select(
            static one => new TokenInfo(one.Id, one.User, DateTimeOffset.FromUnixTimeSeconds(one.CreatedAtUnixSeconds)))]);
    }

    // What is no id may be the token itself.
    private static string Shown(string id) => TokenInfo.IsId(id) ? id : "(no id)";

    private static InvalidOperationException NotRead(string what) => new($"this silo has not read the {what} of users yet");

    private (string User, string? Problem) UserOf(VisitorProof proof) => proof.TokenHash.IsEmpty
        ? authorities.Get() is { } trusted ? login.Check(proof.Certificate.Span, trusted, proof.Authorities)
            : ("", "the silo has no MultiDc:Tls, so it accepts no certificates")
        : !tokens.IsReady ? throw NotRead("tokens")
        : tokens.FindUser(proof.TokenHash.Span) is { } user ? (user, null)
        : ("", "the token does not exist, or was revoked");

    private async Task<OperatorReply> ChangeAsync(
        string what, string? problem, Func<TokenRecord, TokenRecord> change, Func<TokenRecord, string?>? findConflict = null)
    {
        var caller = Caller;
        if (gate.RequireAdministrator(caller, "change tokens") is { } refusal)
        {
            audit.Changed(caller, what, Refusals.Describe(refusal), isAllowed: false);
            return new(refusal, false);
        }

        var reply = new OperatorReply(problem is null ? null : new Rejected(RejectionReason.InvalidArgument, problem), false);
        if (problem is null)
        {
            var after = TokenRecord.Empty;
            var (outcome, hasChanged) = await tokens.ChangeAsync(record => after = change(record));
            reply = outcome is not Applied ? new(outcome, false)
                : findConflict?.Invoke(after) is { } conflict ? new(new Rejected(RejectionReason.PreconditionFailed, conflict), false)
                : new(null, hasChanged);
        }

        audit.Changed(caller, what, Refusals.Describe(reply));
        return reply;
    }
}
