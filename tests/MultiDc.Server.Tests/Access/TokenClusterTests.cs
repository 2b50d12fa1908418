using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Identity;
using MultiDc.Grains;
using MultiDc.Server.Access;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Access;

/// <summary>Tokens and the visitors of an HTTP API, in a cluster that enforces rights.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class TokenClusterTests(AccessCluster shared)
{
    private readonly string id = RandomNumberGenerator.GetHexString(TokenInfo.IdLength, lowercase: true);
    private readonly byte[] hash = RandomNumberGenerator.GetBytes(SHA256.HashSizeInBytes);

    private MultiDcTestCluster Cluster => shared.Cluster;

    private ITokenGrain AsRoot => AccessCluster.TokensOf(Cluster.Client);

    [Fact]
    public async Task A_token_proves_its_user_in_all_silos_until_it_is_revoked()
    {
        var role = new AccessRole("patroni", "default", "kv/", AccessRight.Write);
        await AccessCluster.GrantAsync(Cluster, role);
        Assert.Equal(new(null, true), await AsRoot.CreateTokenAsync(id, "patroni", hash));
        Assert.Equal(new(null, false), await AsRoot.CreateTokenAsync(id, "patroni", hash));
        Assert.Equal("patroni", Assert.Single((await AsRoot.GetTokensAsync()).Tokens, one => one.Id == id).User);
        await AllSayAsync(report => report is { User: "patroni", IsAdministrator: false, Problem: null } && report.Roles.Contains(role));

        // Without rights he is still who he is.
        Assert.Null((await AccessCluster.RightsOf(Cluster).RevokeAsync("patroni", "default", null)).Failure);
        await AllSayAsync(report => report.User == "patroni" && !report.Roles.Contains(role));

        Assert.Equal(new(null, true), await AsRoot.RevokeTokenAsync(id));
        Assert.Equal(new(null, false), await AsRoot.RevokeTokenAsync(id));
        await AllSayAsync(static report => report is { User: "", Roles: [], Problem: "the token does not exist, or was revoked" });

        var log = string.Join('\n', Cluster.Log.Lines);
        Assert.Contains($"create token {id} for patroni: done", log, StringComparison.Ordinal);
        Assert.Contains($"revoke token {id}: done", log, StringComparison.Ordinal);
        Assert.DoesNotContain(Convert.ToHexString(hash), log, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Revoking_a_user_deletes_its_tokens_so_that_a_later_grant_does_not_revive_them(bool hasRole)
    {
        var rights = AccessCluster.RightsOf(Cluster);
        var role = new AccessRole($"bob-{id}", "default", "kv/", AccessRight.Read);
        var otherId = RandomNumberGenerator.GetHexString(TokenInfo.IdLength, lowercase: true);
        Assert.Null((await AsRoot.CreateTokenAsync(id, role.User, hash)).Failure);
        Assert.Null((await AsRoot.CreateTokenAsync(otherId, "ada", SHA256.HashData(hash))).Failure);
        if (hasRole)
        {
            Assert.Null((await rights.GrantAsync(role)).Failure);
        }

        await AllSayAsync(report => report.User == role.User);

        Assert.True((await rights.RevokeAsync(role.User, null, null)).HasChanged);

        string[] left = [.. (await AsRoot.GetTokensAsync()).Tokens.Select(static one => one.Id)];
        Assert.DoesNotContain(id, left);
        Assert.Contains(otherId, left);
        Assert.DoesNotContain(role, (await rights.GetRolesAsync()).Roles);
        Assert.Null((await rights.GrantAsync(role)).Failure);
        await AllSayAsync(static report => report is { User: "", Roles: [] });
    }

    [Fact]
    public async Task A_certificate_proves_its_user_unless_a_token_is_shown()
    {
        using var own = shared.Authority.Issue("CN=root");
        using var other = new TestAuthority("theirs");
        using var foreign = other.Issue("CN=root");
        await AllSayAsync(static report => report is { User: "root", IsAdministrator: true }, new(default, own.RawData));
        await AllSayAsync(static report => report is { User: "", IsAdministrator: false, Problem: not null }, new(hash, own.RawData));
        Assert.Contains(
            "not one of the CAs", (await AsRoot.IdentifyAsync(new(default, foreign.RawData))).Problem, StringComparison.Ordinal);
        Assert.Contains("not readable", (await AsRoot.IdentifyAsync(new(default, hash))).Problem, StringComparison.Ordinal);
        var nobody = await AsRoot.IdentifyAsync(new(default, default));
        Assert.Equal((AccessMode.Enforce, "", null), (nobody.Mode, nobody.User, nobody.Problem));
    }

    [Fact]
    public async Task A_silo_that_has_not_read_tokens_or_rights_yet_neither_admits_nor_refuses()
    {
        var silo = Cluster.Silos[0].Services;
        using var tokens = ActivatorUtilities.CreateInstance<TokenKeeper>(silo);
        using var rights = ActivatorUtilities.CreateInstance<AccessKeeper>(silo);
        using var certificate = shared.Authority.Issue("CN=shop");
        var grain = ActivatorUtilities.CreateInstance<TokenGrain>(silo, tokens, rights);
        Assert.Equal("this silo has not read the tokens of users yet", await FailureOfAsync(new(hash, default)));
        Assert.Equal("this silo has not read the permissions of users yet", await FailureOfAsync(new(default, certificate.RawData)));

        async Task<string> FailureOfAsync(VisitorProof proof) =>
            (await Assert.ThrowsAsync<InvalidOperationException>(() => grain.IdentifyAsync(proof))).Message;
    }

    [Fact]
    public async Task The_client_logs_in_again_if_its_own_ticket_is_refused_and_not_for_a_visitor_without_proof()
    {
        var tickets = new CountedTickets(shared.Office.Issue(TicketHolder.User, "face"));
        var grain = new TicketedTokens(Cluster.Grains.GetGrain<ITokenGrain>("dc1"), tickets);
        Assert.Equal("", (await grain.IdentifyAsync(new(default, default))).User);
        Assert.Equal("", (await grain.IdentifyAsync(new(default, default))).User);
        Assert.Equal(1, tickets.Renewals);
    }

    [Fact]
    public async Task A_token_that_is_not_valid_or_would_take_the_place_of_another_is_refused()
    {
        Assert.Equal(RejectionReason.InvalidArgument, ReasonOf(await AsRoot.CreateTokenAsync(id, "*", hash)));
        Assert.Equal(RejectionReason.InvalidArgument, ReasonOf(await AsRoot.CreateTokenAsync(id, "shop", hash.AsMemory(1))));
        Assert.Equal(RejectionReason.InvalidArgument, ReasonOf(await AsRoot.RevokeTokenAsync("multidc_secret")));
        Assert.DoesNotContain(Cluster.Log.Lines, static line => line.Contains("multidc_secret", StringComparison.Ordinal));

        Assert.Null((await AsRoot.CreateTokenAsync(id, "shop", hash)).Failure);
        Assert.Equal(RejectionReason.PreconditionFailed, ReasonOf(await AsRoot.CreateTokenAsync(id, "shop", SHA256.HashData(hash))));
        Assert.Equal(RejectionReason.PreconditionFailed, ReasonOf(await AsRoot.CreateTokenAsync("000000000000", "root", hash)));
    }

    [Fact]
    public async Task The_number_of_tokens_is_bounded()
    {
        var keeper = Cluster.Silos[0].Services.GetRequiredService<TokenKeeper>();
        var (filled, _) = await keeper.ChangeAsync(static record => new(record.Version + 1, [
            .. Enumerable.Range(0, TokenRecord.MaxTokens).Select(static i => new KeptToken($"{i:x12}", "crowd", $"{i:x64}", 0))]));
        try
        {
            Assert.IsType<Applied>(filled);
            Assert.Equal(RejectionReason.LimitReached, ReasonOf(await AsRoot.CreateTokenAsync(id, "shop", hash)));
            Assert.True((await AsRoot.RevokeTokenAsync("000000000007")).HasChanged);
            Assert.True((await AsRoot.CreateTokenAsync(id, "shop", hash)).HasChanged);
        }
        finally
        {
            await keeper.ChangeAsync(static record => new(record.Version + 1, []));
        }
    }

    private static RejectionReason ReasonOf(OperatorReply reply) => Assert.IsType<Rejected>(reply.Failure).Reason;

    /// <summary>Asks through the own client of each silo, and through the client of an application.</summary>
    private async Task AllSayAsync(Predicate<CallerReport> what, VisitorProof? proof = null)
    {
        await AccessCluster.WaitUntilTokensAreReadAsync(Cluster);
        var clients = Cluster.Silos.Select(static silo => silo.Services.GetRequiredService<IMultiDcClient>());
        foreach (var client in clients.Append(shared.ClientOf(Cluster, "face")))
        {
            await Cluster.WaitAsync(
                "the silo knows it", () => AccessCluster.TokensOf(client).IdentifyAsync(proof ?? new(hash, default)),
                report => what(report), static report => $"{report}");
        }
    }

    /// <summary>Has no ticket before the first renewal.</summary>
    private sealed class CountedTickets(byte[] ticket) : ITicketSource
    {
        public int Renewals { get; private set; }

        public byte[]? Current => Renewals == 0 ? null : ticket;

        public ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) => ValueTask.FromResult(Current);

        public ValueTask<byte[]?> GetFirstAsync() => ValueTask.FromResult(Current);

        public ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken)
        {
            Renewals++;
            return ValueTask.FromResult(new Renewal(ticket, null));
        }
    }
}
