using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Identity;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Access;
using MultiDc.Server.Ring;
using MultiDc.Testing.Cluster;
using Orleans.Core.Internal;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Access;

/// <summary>Users at work in a cluster that enforces rights.</summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class AccessClusterTests(AccessCluster shared)
{
    private const string Keyspace = "default";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private MultiDcTestCluster Cluster => shared.Cluster;

    [Fact]
    public async Task An_application_that_has_a_certificate_notices_nothing()
    {
        Assert.IsType<Applied>(await Cluster.Client.PutAsync(Keyspace, "greeting", "hello"));
        Assert.Equal("hello", Text(await Cluster.Client.GetAsync(Keyspace, "greeting")));
        Assert.Equal("root", (await AccessCluster.RightsOf(Cluster).DescribeCallerAsync()).User);
    }

    [Fact]
    public async Task A_right_works_soon_after_it_was_granted_and_no_longer_soon_after_it_was_revoked()
    {
        var (client, rights) = (ClientOf("seller"), AccessCluster.RightsOf(Cluster));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await client.PutAsync(Keyspace, "eu/a", "1")));
        await GrantAsync(new("seller", Keyspace, "eu/", AccessRight.Write));
        Assert.IsType<Applied>(await client.PutAsync(Keyspace, "eu/a", "1"));
        var refused = Assert.IsType<Rejected>(await client.PutAsync(Keyspace, "us/a", "1"));
        Assert.Equal(RejectionReason.AccessDenied, refused.Reason);
        Assert.Contains("'eu/'", refused.Detail, StringComparison.Ordinal);

        Assert.True((await rights.RevokeAsync("seller", null, null)).HasChanged);
        await Cluster.WaitAsync(
            "the right is gone", () => client.PutAsync(Keyspace, "eu/a", "2"),
            static one => ReasonOf(one) == RejectionReason.AccessDenied, static one => $"{one}");
    }

    [Fact]
    public async Task Locks_work_under_a_prefix_and_nobody_ends_the_leases_of_others()
    {
        await GrantAsync(new("locker", Keyspace, "eu/", AccessRight.Write));
        var client = ClientOf("locker");
        var locks = new MultiDcLocks(client, TimeProvider.System, Random.Shared.NextDouble);
        await using (var held = await locks.AcquireAsync(Keyspace, "eu/stock", TimeSpan.FromSeconds(30)))
        {
            Assert.IsType<Applied>(await client.WriteAsync(
                Keyspace, new PutOperation(Bytes("eu/{eu/stock}"), Bytes("1")) { Guard = held.Guard }));
        }

        Assert.Null(await locks.GetHolderAsync(Keyspace, "eu/stock"));

        var plain = locks.WithoutGuards(new() { TimeToLive = TimeSpan.FromMinutes(5) });
        await using (var held = await plain.AcquireAsync("eu/{order-1}"))
        await using (await plain.AcquireSemaphoreAsync("eu/exports", 2))
        {
            Assert.IsType<AppliedBatch>(await held.PutAsync("eu/{order-1}/shipped", "yes"));
            for (var n = 0; n < 8; n++)
            {
                Assert.IsType<Applied>(await client.PutAsync(Keyspace, $"eu/guarded-{n}", "yes", held.Guard));
            }

            Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await client.PutAsync(Keyspace, "us/guarded", "yes", held.Guard)));
            Assert.Null(await plain.TryAcquireAsync("eu/{order-1}", TimeSpan.FromMilliseconds(100)));
        }

        Assert.Null(await plain.GetHolderAsync("eu/{order-1}"));
        var foreign = await Assert.ThrowsAsync<MultiDcUnavailableException>(() => plain.AcquireAsync("us/{order-1}"));
        Assert.Equal(RejectionReason.AccessDenied, foreign.Reason);

        // The lease of another user's key, which this one could guess.
        var lease = Assert.IsType<Applied>(await Cluster.Client.GrantLeaseAsync(Keyspace, "us/{x}", TimeSpan.FromMinutes(5))).LeaseOf();
        Assert.IsType<Applied>(await Cluster.Client.WriteAsync(Keyspace, new PutOperation(Bytes("us/{x}"), Bytes("1")) { Lease = lease }));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await client.RevokeLeaseAsync(Keyspace, "eu/{x}", lease)));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await client.KeepAliveAsync(Keyspace, "eu/{x}", [lease])));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await client.WriteAsync(
            Keyspace, new PutOperation(Bytes("eu/{x}"), Bytes("1")) { Lease = lease })));
        Assert.Equal("1", Text(await Cluster.Client.GetAsync(Keyspace, "us/{x}")));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await client.WriteAsync(
            Keyspace, new PutOperation(Bytes("eu/{x}"), Bytes("1")) { Guard = new("us/stock", ulong.MaxValue) })));
    }

    [Fact]
    public async Task The_lease_that_a_batch_grants_belongs_to_its_user()
    {
        await GrantAsync(new("carl", Keyspace, "eu/", AccessRight.Write));
        await GrantAsync(new("dora", Keyspace, "eu/", AccessRight.Write));
        var carl = ClientOf("carl");
        var put = new PutOperation(Bytes("eu/{batch}"), Bytes("1")) { Lease = NewLease.Of(TimeSpan.FromMinutes(5)) };

        var lease = new LeaseId(Assert.IsType<AppliedBatch>(await carl.BatchAsync(Keyspace, null, [put])).Revision.Value);

        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await ClientOf("dora").RevokeLeaseAsync(Keyspace, "eu/{batch}", lease)));
        Assert.IsType<Applied>(await carl.RevokeLeaseAsync(Keyspace, "eu/{batch}", lease));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await carl.BatchAsync(Keyspace, null, [put with { Key = Bytes("us/{b}") }])));
    }

    [Fact]
    public async Task A_lease_serves_its_owner_and_those_who_write_the_whole_keyspace()
    {
        await GrantAsync(new("ann", Keyspace, "eu/", AccessRight.Write));
        await GrantAsync(new("bob", Keyspace, "eu/", AccessRight.Write));
        await GrantAsync(new("restorer", Keyspace, "", AccessRight.Write));
        var (ann, bob) = (ClientOf("ann"), ClientOf("bob"));
        var inSilo = Cluster.Silos[0].Services.GetRequiredService<IMultiDcClient>();
        foreach (var owner in new[] { ann, Cluster.Client, inSilo })
        {
            // It has no keys yet, and then only one that both may write.
            var lease = Assert.IsType<Applied>(await owner.GrantLeaseAsync(Keyspace, "eu/{o}", TimeSpan.FromMinutes(5))).LeaseOf();
            Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await bob.PutAsync(Keyspace, "eu/{o}b", "1", lease)));
            Assert.IsType<Applied>(await owner.PutAsync(Keyspace, "eu/{o}a", "1", lease));
            Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await bob.RevokeLeaseAsync(Keyspace, "eu/{o}", lease)));
            Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await bob.KeepAliveAsync(Keyspace, "eu/{o}", [lease])));
            Assert.Empty(Assert.IsType<AppliedKeepAlive>(await owner.KeepAliveAsync(Keyspace, "eu/{o}", [lease])).Lost);
            Assert.Null(Assert.IsType<LeaseStatus>((await bob.GetLeaseAsync(Keyspace, "eu/{o}", lease)).Lease).Owner);
            Assert.IsType<Applied>(await ClientOf("restorer").RevokeLeaseAsync(Keyspace, "eu/{o}", lease));
        }

        // The owner has no right for one of its keys, as after a revocation.
        var mixed = Assert.IsType<Applied>(await ann.GrantLeaseAsync(Keyspace, "eu/{o}", TimeSpan.FromMinutes(5))).LeaseOf();
        Assert.IsType<Applied>(await ann.PutAsync(Keyspace, "eu/{o}a", "1", mixed));
        Assert.IsType<Applied>(await Cluster.Client.PutAsync(Keyspace, "us/{o}", "1", mixed));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await ann.KeepAliveAsync(Keyspace, "eu/{o}", [mixed])));
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await ann.RevokeLeaseAsync(Keyspace, "eu/{o}", mixed)));

        // Somebody else could get this id before the write is applied.
        var refused = Assert.IsType<Rejected>(await bob.KeepAliveAsync(Keyspace, "eu/{o}", [new(ulong.MaxValue / 2)]));
        Assert.Equal(RejectionReason.LeaseNotFound, refused.Reason);
    }

    [Fact]
    public async Task A_user_with_one_prefix_gives_his_keys_a_time_to_live()
    {
        await GrantAsync(new("cache", Keyspace, "eu/", AccessRight.Write));
        var (shop, month) = (ClientOf("cache").Keyspace(Keyspace), TimeSpan.FromDays(30));
        var revision = await shop.PutAsync("eu/{t}a", "1", new TimeToLive(month));
        Assert.NotNull(await shop.TryPutAsync("eu/{t}a", "2", revision, new TimeToLive(month)));
        Assert.Equal("2!", await shop.UpdateStringAsync("eu/{t}a", static text => text + "!"));
        Assert.Equal(1, await shop.AddAsync("eu/{t}n", 1, new TimeToLive(month)));
        var refused = await Assert.ThrowsAsync<MultiDcRejectedException>(() => shop.AddAsync("us/{t}n", 1, new TimeToLive(month)));
        Assert.Contains("multidc access grant", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("dc1.dc.multidc", true)]
    [InlineData("newcomer", false)]
    public async Task A_refusal_suggests_another_identity_only_for_a_silos_certificate(string user, bool isSuggested)
    {
        var refusal = Assert.IsType<Rejected>(await ClientOf(user).PutAsync(Keyspace, "key", "1"));

        Assert.Equal(isSuggested, refusal.Detail.Contains("--identity", StringComparison.Ordinal));
        Assert.EndsWith(
            $"An administrator can allow it: multidc access grant {user} write {Keyspace}", refusal.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_tells_no_key_of_a_lease()
    {
        await GrantAsync(new("curious", Keyspace, "eu/", AccessRight.Write));
        var client = ClientOf("curious");
        var lease = Assert.IsType<Applied>(await Cluster.Client.GrantLeaseAsync(Keyspace, "{c}", TimeSpan.FromMinutes(5))).LeaseOf();
        Assert.IsType<Applied>(await Cluster.Client.PutAsync(Keyspace, "us/{c}/secret", "1", lease));
        var read = (await client.GetLeaseAsync(Keyspace, "eu/{c}", lease)).Rejection;
        Assert.Equal(RejectionReason.AccessDenied, read?.Reason);
        var written = Assert.IsType<Rejected>(await client.RevokeLeaseAsync(Keyspace, "eu/{c}", lease));
        Assert.All([read!.Detail, written.Detail], static detail => Assert.DoesNotMatch("secret|root|bytes", detail));
    }

    [Fact]
    public async Task The_audit_names_a_refused_attempt_to_become_administrator_and_where_it_came_from()
    {
        Assert.Equal(RejectionReason.AccessDenied, ReasonOf(await ClientOf("climber").PutAsync(Keyspace, "a", "1")));
        var rights = new TicketedAccess(Cluster.Grains.GetGrain<IAccessGrain>("any"), shared.TicketsOf(Cluster.ClientServices, "climber"));
        Assert.IsType<Rejected>((await rights.GrantAsync(new("climber", "*", "", AccessRight.Admin))).Failure);

        string[] lines = [.. Cluster.Log.Lines.Where(static line => line.Contains("'climber'", StringComparison.Ordinal))];
        Assert.Contains(lines, static line => line.Contains("grant climber admin * '': rejected", StringComparison.Ordinal));
        Assert.Contains(lines, static line => line.Contains("the right 'write' in keyspace 'default'", StringComparison.Ordinal));
        Assert.Contains(lines, static line => line.Contains("the right 'admin' in keyspace '*'", StringComparison.Ordinal));
        Assert.Contains(lines, static line => line.Contains("has logged in", StringComparison.Ordinal));
        Assert.All(lines, static line => Assert.Contains("address 127.0.0.1", line, StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task A_revocation_names_the_roles_through_which_the_user_keeps_access()
    {
        var rights = AccessCluster.RightsOf(Cluster);
        foreach (var (user, keyspace) in new[] { ("stayer", "kept"), ("stayer", "other"), ("stayer", "*"), ("*", "kept") })
        {
            Assert.Null((await rights.GrantAsync(new(user, keyspace, "", AccessRight.Read))).Failure);
        }

        Assert.Equal(
            "'stayer' still has access through other roles: every user has 'read' on keyspace 'kept' (multidc access revoke '*' kept); "
                + "he has 'read' on all keyspaces (multidc access revoke stayer '*')",
            (await rights.RevokeAsync("stayer", "kept", null)).Warning);
        Assert.Null((await rights.RevokeAsync("*", "kept", null)).Warning);
        Assert.Equal(new(null, true), await rights.RevokeAsync("stayer", null, null));
    }

    [Fact]
    public async Task Writes_that_travel_together_are_allowed_one_by_one()
    {
        await GrantAsync(new("mixed", Keyspace, "eu/", AccessRight.Write));
        var client = ClientOf("mixed");
        string[] keys = [.. Enumerable.Range(0, 200).Select(static i => i % 3 == 0 ? $"us/{i}" : $"eu/{i}")];
        var outcomes = await Task.WhenAll(keys.Select(key => client.PutAsync(Keyspace, key, "1")));

        // After an attempt that was answered too late, a refusal is rightly Unknown.
        Assert.All(keys.Zip(outcomes), static one => Assert.True(
            one.First[0] != 'u' ? one.Second is Applied
            : one.Second is Unknown unknown ? unknown.Detail.Contains("may not write", StringComparison.Ordinal)
            : ReasonOf(one.Second) == RejectionReason.AccessDenied,
            $"violation: {one}"));
        var reads = await Task.WhenAll(keys.Select(key => client.GetAsync(Keyspace, key)));
        Assert.All(keys.Zip(reads), static one => Assert.True(
            one.First[0] == 'u' ? one.Second is ReadRejected { Reason: RejectionReason.AccessDenied } : Text(one.Second) == "1",
            $"violation: {one}"));
    }

    /// <summary>A session repeats the result of its last write, which may have read what this user may not.</summary>
    [Fact]
    public async Task Nobody_writes_in_the_session_of_another_user()
    {
        await GrantAsync(new("thief", Keyspace, "eu/", AccessRight.Write));
        await Cluster.WhileLedAsync(Cluster.ShardOf("us/{s}"), async leader =>
        {
            var replica = Cluster.Replica(leader);
            var root = shared.Office.Issue(TicketHolder.User, "root");
            var session = (await replica.OpenSessionAsync(new(Patience) { Ticket = root })).Session!.Value;
            var own = new WriteRequest(session, new(1), new PutOperation(Bytes("us/{s}"), Bytes("1")), Patience) { Ticket = root };
            Assert.IsType<Applied>(await replica.WriteAsync(own));
            var thief = shared.Office.Issue(TicketHolder.User, "thief");
            var stolen = new WriteRequest(session, new(1), new PutOperation(Bytes("eu/{s}"), Bytes("1")), Patience) { Ticket = thief };
            Assert.Equal(RejectionReason.SessionExpired, ReasonOf(await replica.WriteAsync(stolen)));
            var several = await replica.WriteManyAsync(new([stolen, stolen]) { Ticket = thief });
            Assert.All(several.Results, static one => Assert.Equal(RejectionReason.SessionExpired, ReasonOf(one)));
        });
    }

    /// <summary>Otherwise a write would have an unknown outcome whenever its shard's leader changes.</summary>
    [Fact]
    public async Task A_session_goes_on_when_the_replica_that_opened_it_begins_anew()
    {
        await GrantAsync(new("keeper", Keyspace, "eu/", AccessRight.Write));
        var ticket = shared.Office.Issue(TicketHolder.User, "keeper");
        var shard = Cluster.ShardOf("eu/{r}");
        OpenSessionReply opened = null!;
        var epoch = 0ul;
        await Cluster.WhileLedAsync(shard, async leader =>
        {
            opened = await Cluster.Replica(leader).OpenSessionAsync(new(Patience) { Ticket = ticket });
            epoch = (await Cluster.ReplicaAsSilo(leader.ToString()).GetStatusAsync()).Epoch;
            await SiloGrain<IReplicaGrain>(leader.ToString()).AsReference<IGrainManagementExtension>().DeactivateOnIdle();
        });
        await Cluster.WaitAsync(
            "another activation leads", () => Cluster.LeaderOfAsync(shard), leader => leader.Epoch > epoch, MultiDcTestCluster.Describe);
        await Cluster.WhileLedAsync(shard, async leader =>
        {
            var write = new WriteRequest(opened.Session!.Value, new(1), new PutOperation(Bytes("eu/{r}"), Bytes("1")), Patience)
            {
                Ticket = ticket,
                SessionProof = opened.Proof,
            };
            Assert.IsType<Applied>(await Cluster.Replica(leader).WriteAsync(write));

            // The proof is worth nothing to others.
            await GrantAsync(new("finder", Keyspace, "eu/", AccessRight.Write));
            Assert.Equal(RejectionReason.SessionExpired, ReasonOf(await Cluster.Replica(leader).WriteAsync(
                write with { Ticket = shared.Office.Issue(TicketHolder.User, "finder") })));
        });
    }

    [Fact]
    public async Task A_read_that_waits_is_refused_if_the_right_is_revoked_meanwhile()
    {
        await GrantAsync(new("waiter", Keyspace, "eu/", AccessRight.Read));
        var ticket = shared.Office.Issue(TicketHolder.User, "waiter");
        var shard = Cluster.ShardOf("eu/{w}");
        var now = Assert.IsType<Applied>(await Cluster.Client.PutAsync(Keyspace, "eu/{w}", "open"));
        var replica = Cluster.Replica(new(shard, new("dc1")));
        var reading = replica.ReadAtLeastAsync(
            new(Bytes("eu/{w}"), new(now.Revision.Value + 1), MultiDcTestCluster.Patience) { Ticket = ticket });
        Assert.True((await AccessCluster.RightsOf(Cluster).RevokeAsync("waiter", null, null)).HasChanged);
        await KnowAsync(static policy => policy.RolesOf("waiter").IsEmpty);
        Assert.IsType<Applied>(await Cluster.Client.PutAsync(Keyspace, "eu/{w}", "secret"));
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<ReadRejected>(await reading).Reason);
    }

    [Fact]
    public async Task The_next_change_of_rights_repairs_a_damaged_record()
    {
        await GrantAsync(new("steady", Keyspace, "", AccessRight.Read));
        var shards = Cluster.Silos[0].Services.GetRequiredService<SystemShards>();
        await Cluster.SettledAsync(() => shards.Router.WriteAsync(
            ShardId.Ring, shards.RingPlaces, new PutOperation(AccessKeeper.Key, Bytes("rubbish")), Patience));
        Assert.False(await ClientOf("steady").GetAsync(Keyspace, "a") is ReadRejected, "the last good rights hold");

        await GrantAsync(new("after", Keyspace, "", AccessRight.Read));
        var roles = (await AccessCluster.RightsOf(Cluster).GetRolesAsync()).Roles;
        Assert.Contains(roles, static role => role.User == "steady");
        Assert.Contains(roles, static role => role.User == "after");
    }

    [Fact]
    public async Task Nobody_believes_that_he_has_revoked_the_rights_of_an_administrator_who_keeps_them()
    {
        var reply = await AccessCluster.RightsOf(Cluster).RevokeAsync("root", null, null);
        Assert.Contains("Administrators", Assert.IsType<Rejected>(reply.Failure).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_prefix_that_would_cover_all_locks_by_chance_is_refused()
    {
        var reply = await AccessCluster.RightsOf(Cluster).GrantAsync(new("mover", Keyspace, "m", AccessRight.Write));
        Assert.Equal(RejectionReason.InvalidArgument, Assert.IsType<Rejected>(reply.Failure).Reason);
        Assert.Null((await AccessCluster.RightsOf(Cluster).GrantAsync(new("mover", Keyspace, "mo", AccessRight.Write))).Failure);
    }

    [Fact]
    public async Task A_watcher_without_a_ticket_is_told_to_log_in()
    {
        var replica = Cluster.Replica(new(new(Keyspace, 0), new("dc1")));
        var watch = new WatchRequest(WatchFilter.Key(Bytes("a")), null, 1024, Patience, TimeSpan.Zero, Patience);
        Assert.Equal(RejectionReason.LoginRequired, (await replica.WatchAsync(watch)).Rejection?.Reason);
    }

    [Fact]
    public async Task Whoever_has_no_ticket_or_a_wrong_one_is_told_to_log_in()
    {
        var replica = Cluster.Replica(new(new(Keyspace, 0), new("dc1")));
        var ticket = shared.Office.Issue(TicketHolder.User, "root");
        byte[] altered = [.. ticket];
        altered[^1] ^= 1;
        var foreign = new TicketIssuer("multidc", new('x', 40), TimeProvider.System).Issue(TicketHolder.User, "root");
        var expired = new TicketIssuer("multidc", "access-access-access-access-access-access", new Past()).Issue(TicketHolder.User, "root");
        foreach (var wrong in (byte[]?[])[null, [], altered, foreign, expired])
        {
            var read = await replica.ReadAsync(new(Bytes("a"), Patience) { Ticket = wrong });
            Assert.Equal(RejectionReason.LoginRequired, Assert.IsType<ReadRejected>(read).Reason);
        }

        Assert.False(await replica.ReadAsync(new(Bytes("a"), Patience) { Ticket = ticket })
            is ReadRejected { Reason: RejectionReason.LoginRequired or RejectionReason.AccessDenied });
    }

    [Fact]
    public async Task Clients_reach_none_of_the_grains_with_which_Orleans_manages_itself()
    {
        var management = Cluster.Grains.GetGrain<IManagementGrain>(0);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => management.GetHosts());
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => management.ForceActivationCollection(TimeSpan.FromHours(1)));
        var replica = Cluster.Replica(new(new(Keyspace, 0), new("dc1"))).AsReference<IGrainManagementExtension>();
        await Assert.ThrowsAsync<UnauthorizedAccessException>(async () => await replica.DeactivateOnIdle());
    }

    private Task GrantAsync(AccessRole role) => AccessCluster.GrantAsync(Cluster, role);

    private Task KnowAsync(Predicate<AccessPolicy> what) => Cluster.WaitAsync(
        "all silos know it",
        () => Task.FromResult(Cluster.Silos.Count(silo => what(silo.Services.GetRequiredService<AccessKeeper>().Policy))),
        known => known == Cluster.Silos.Count, static known => $"{known} know it");

    private TGrain SiloGrain<TGrain>(string key)
        where TGrain : IGrainWithStringKey => Cluster.Silos[0].Services.GetRequiredService<IGrainFactory>().GetGrain<TGrain>(key);

    private IMultiDcClient ClientOf(string user) => shared.ClientOf(Cluster, user);

    private static RejectionReason? ReasonOf(WriteResult result) => (result as Rejected)?.Reason;

    private static string? Text(ReadResult result) =>
        (result as ReadServed)?.Entry is { } entry ? Encoding.UTF8.GetString(entry.Value.Span) : null;

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private sealed class Past : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UtcNow.AddHours(-3);
    }
}
