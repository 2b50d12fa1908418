using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Access;

/// <summary>Rights and logins when datacenters are lost, and in a system that does not enforce them yet.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class AccessSurvivalTests(AccessCluster shared)
{
    private static readonly AccessRole Role = new("shop", "default", "", AccessRight.Write);

    [Fact]
    public async Task Without_a_datacenter_users_log_in_and_rights_change_and_without_most_the_last_rights_hold()
    {
        await using var cluster = await shared.StartAsync(AccessMode.Enforce, ["dc1", "dc2", "dc3"], silosPerDatacenter: 1);
        await cluster.WaitUntilAllRunAsync();
        await AccessCluster.GrantAsync(cluster, Role);

        await cluster.Silo("dc1/silo-1").CrashAsync();
        var client = cluster.Clients[new("dc2")];
        await cluster.WaitAsync(
            "the others serve", () => client.PutAsync("default", "a", "1"), static one => one is Applied, static one => $"{one}");
        var rights = AccessCluster.RightsOf(cluster);
        var more = Role with { User = "clerk" };
        await cluster.WaitAsync(
            "rights change", () => rights.GrantAsync(more), static one => one.Failure is null, static one => $"{one.Failure}");
        await AccessCluster.WaitUntilGrantedAsync(cluster, more);
        Assert.Equal("seller", (await LogInAsync("seller")).Name);

        var hash = new byte[32];
        await cluster.WaitAsync(
            "tokens change", () => AccessCluster.TokensOf(client).CreateTokenAsync("00112233aabb", "clerk", hash),
            static one => one.Failure is null, static one => $"{one.Failure}");
        await AccessCluster.WaitUntilTokensAreReadAsync(cluster);
        var survivor = AccessCluster.TokensOf(cluster.Silo("dc2/silo-1").Services.GetRequiredService<IMultiDcClient>());
        await cluster.WaitAsync(
            "dc2 knows the token", () => survivor.IdentifyAsync(new(hash, default)), static one => one.User == "clerk",
            static one => $"{one}");

        // A silo that starts finds the rights in its own store, if nobody else answers.
        var last = cluster.Silo("dc3/silo-1");
        var kept = last.Services.GetRequiredService<StoredAccess>();
        await cluster.WaitAsync(
            "the silo has stored the role", () => kept.GetAsync().AsTask(),
            one => one?.Roles.Contains(more) == true, static one => $"{one}");
        await cluster.WaitAsync(
            "the silo has stored the token", () => last.Services.GetRequiredService<StoredTokens>().GetAsync().AsTask(),
            static one => one?.Tokens.Length == 1, static one => $"{one}");
        await last.CrashAsync();
        Assert.Equal([more], (await survivor.IdentifyAsync(new(hash, default))).Roles.ToArray());
        await using var store = new MemoryReplicaStore(last.Disk);
        using var stored = new StoredAccess(store);
        using var keeper = new AccessKeeper(
            Options.Create(new MultiDcOptions { Access = { Mode = AccessMode.Enforce } }), null!, stored, TimeProvider.System,
            NullLogger<AccessKeeper>.Instance);
        await keeper.StartingAsync(default);
        Assert.Equal([more, Role], keeper.Policy.Record.Roles.ToArray());
        using var storedTokens = new StoredTokens(store);
        using var tokens = new TokenKeeper(
            Options.Create(new MultiDcOptions { Access = { Mode = AccessMode.Enforce } }), null!, storedTokens, TimeProvider.System,
            NullLogger<TokenKeeper>.Instance);
        await tokens.StartingAsync(default);
        Assert.Equal("clerk", tokens.FindUser(hash));

        // The token may have been revoked meanwhile. So the silo first tries to read the ring's shard, and tells visitors to wait.
        Assert.False(tokens.IsReady);

        async Task<Ticket> LogInAsync(string user)
        {
            var ticket = await cluster.WaitAsync(
                "a user logs in", () => shared.TicketsOf(cluster.ClientServices, user).GetAsync(default).AsTask(),
                static one => one is not null, static _ => "he does not");
            return shared.Office.TryRead(ticket, out var read, out var problem) ? read : throw new InvalidOperationException(problem);
        }
    }

    [Fact]
    public async Task A_silo_that_only_reports_serves_everybody_but_lets_nobody_change_rights()
    {
        await using var cluster = await shared.StartAsync(AccessMode.Report, ["dc1"], silosPerDatacenter: 1);
        await cluster.WaitUntilAllRunAsync();
        var replica = cluster.Replica(new(new("default", 0), new("dc1")));
        var read = await replica.ReadAsync(new(Encoding.UTF8.GetBytes("a"), TimeSpan.FromSeconds(5)));
        Assert.True(read is not ReadRejected { Reason: RejectionReason.LoginRequired or RejectionReason.AccessDenied }, $"{read}");
        Assert.Contains(cluster.Log.Lines, static line => line.Contains("Would refuse", StringComparison.Ordinal));

        // Otherwise a stranger could prepare for the day on which rights are enforced.
        var stranger = cluster.Grains.GetGrain<IAccessGrain>("any");
        Assert.Equal(
            RejectionReason.LoginRequired,
            Assert.IsType<Rejected>((await stranger.GrantAsync(Role with { Keyspace = "*", Right = AccessRight.Admin })).Failure).Reason);
        Assert.Empty((await AccessCluster.RightsOf(cluster).GetRolesAsync()).Roles);
        var creation = await cluster.Grains.GetGrain<ITokenGrain>("any").CreateTokenAsync("00112233aabb", "root", new byte[32]);
        Assert.Equal(RejectionReason.LoginRequired, Assert.IsType<Rejected>(creation.Failure).Reason);
        Assert.Empty((await AccessCluster.TokensOf(cluster.Client).GetTokensAsync()).Tokens);
    }
}
