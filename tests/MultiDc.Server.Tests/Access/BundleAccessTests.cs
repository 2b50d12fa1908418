using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Access;
using MultiDc.Server.Serving;
using MultiDc.Testing.Cluster;
using static MultiDc.Server.Tests.Serving.BundleCalls;

namespace MultiDc.Server.Tests.Access;

/// <summary>
/// The parts of bundles are checked like calls of their own. Each silo gets the bundles in turn, so the replica is once on it, and once on
/// the other one.
/// </summary>
[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class BundleAccessTests(AccessCluster shared)
{
    private const string Keyspace = "default";
    private const string User = "bundler";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private MultiDcTestCluster Cluster => shared.Cluster;

    private IEnumerable<IBundleGrain> Grains =>
        Cluster.Silos.Select(static silo => silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IBundleGrain>("dc1"));

    [Fact]
    public async Task Each_request_needs_its_right_its_session_and_its_lease()
    {
        await GrantAsync();
        var ticket = shared.Office.Issue(TicketHolder.User, User);
        var foreign = Assert.IsType<Applied>(await Cluster.Client.GrantLeaseAsync(Keyspace, "us/{b}", TimeSpan.FromMinutes(5))).LeaseOf();
        Assert.IsType<Applied>(await Cluster.Client.PutAsync(Keyspace, "us/{b}", "1", foreign));
        await Cluster.WhileLedAsync(Cluster.ShardOf("eu/{b}"), async leader =>
        {
            var key = leader.ToString();
            Assert.Single(Cluster.Silos, silo => silo.Services.GetRequiredService<ActiveReplicas>().Find(key) is not null);
            foreach (var grain in Grains)
            {
                var opened = await Cluster.Replica(leader).OpenSessionAsync(new(Patience) { Ticket = ticket });
                var write = new WriteRequest(opened.Session!.Value, new(1), Put("eu/{b}"), Patience) { SessionProof = opened.Proof };
                WriteRequest[] writes =
                [
                    write with { Operation = Put("us/{b}") },
                    write,
                    write with { SessionProof = null },
                    write with { Operation = new RevokeLeaseOperation("eu/{b}"u8.ToArray(), foreign) },
                    write with { Operation = Put("eu/{b}" + new string('x', KeyLimits.MaxKeyBytes)) },
                ];
                var bundle = new Bundle([new(key, writes, null), new(key, null, [Read("us/{b}"), Read("eu/{b}")])]);
                var answers = await SendAsync(grain, bundle with { Ticket = ticket });
                Assert.Equal(
                    [
                        RejectionReason.AccessDenied, null, RejectionReason.SessionExpired, RejectionReason.AccessDenied,
                        RejectionReason.InvalidArgument,
                    ],
                    answers[0].Writes!.Select(static result => (result as Rejected)?.Reason));
                Assert.IsType<Applied>(answers[0].Writes![1]);
                Assert.Equal([RejectionReason.AccessDenied, null], answers[1].Reads!.Select(static read => (read as ReadRejected)?.Reason));

                answers = await SendAsync(grain, bundle);
                Assert.All(answers[0].Writes!, static one => Assert.Equal(RejectionReason.LoginRequired, ((Rejected)one).Reason));
                Assert.All(answers[1].Reads!, static one => Assert.Equal(RejectionReason.LoginRequired, ((ReadRejected)one).Reason));
            }
        });
    }

    [Fact]
    public async Task A_user_with_one_prefix_learns_the_outcomes_of_only_their_own_sessions()
    {
        await GrantAsync();
        var ticket = shared.Office.Issue(TicketHolder.User, User);
        await Cluster.WhileLedAsync(Cluster.ShardOf("eu/{b}"), async leader =>
        {
            var replica = Cluster.Replica(leader);
            var opened = await replica.OpenSessionAsync(new(Patience) { Ticket = ticket });
            var write = new WriteRequest(opened.Session!.Value, new(1), Put("eu/{b}"), Patience)
            {
                SessionProof = opened.Proof,
                Ticket = ticket,
            };
            var question = write with { Operation = AwaitOutcomeOperation.Instance };

            var refusal = Assert.IsType<Rejected>(await replica.WriteAsync(question with { SessionProof = null }));
            Assert.Equal(RejectionReason.SessionExpired, refusal.Reason);

            // The write may overtake the question. A retry is not logged again, so each attempt is a new write.
            var sequence = 0UL;
            var both = await Leaders.GatheredCluster.UntilAsync(AskAndWriteAsync, static results => !results.OfType<Unknown>().Any());
            Assert.Equal(Assert.IsType<Applied>(both[1]), both[0]);

            Task<WriteResult[]> AskAndWriteAsync()
            {
                var next = write with { Sequence = new(++sequence) };
                return Task.WhenAll(replica.WriteAsync(question with { Sequence = next.Sequence }), replica.WriteAsync(next));
            }
        });
    }

    [Fact]
    public async Task A_bundle_for_the_system_or_with_a_wrong_part_is_refused()
    {
        var ticket = shared.Office.Issue(TicketHolder.User, "root");
        var right = new BundlePart("default/0@dc1", null, [Read("a")]);
        foreach (var grain in Grains)
        {
            foreach (var system in (string[])["multidc.ring/0@dc1", "multidc.acceptor.flags.dc1/0@dc1"])
            {
                await Assert.ThrowsAsync<UnauthorizedAccessException>(
                    () => grain.SendAsync(new([right, right with { Replica = system }]) { Ticket = ticket }));
            }

            BundlePart[][] wrong =
            [
                [], [.. Enumerable.Repeat(right, Bundle.MaxParts + 1)], [null!], [right with { Writes = [] }],
                [right with { Reads = null }], [right with { Replica = "default/0@dc2" }], [right with { Replica = "default" }],
            ];
            foreach (var parts in wrong)
            {
                await Assert.ThrowsAsync<ArgumentException>(() => grain.SendAsync(new(parts) { Ticket = ticket }));
            }
        }
    }

    [Fact]
    public async Task The_audit_log_has_the_address_of_the_client_wherever_the_replica_is()
    {
        await GrantAsync();
        for (var shard = 0; shard < 2; shard++)
        {
            // These tickets do not say where their user has logged in.
            var (key, alone, bundled) = ($"default/{shard}@dc1", $"alone{shard}", $"bundled{shard}");
            await Cluster.Grains.GetGrain<IReplicaGrain>(key).ReadAsync(
                Read("a") with { Ticket = shared.Office.Issue(TicketHolder.User, alone) });
            await SendAsync(
                Cluster.Grains.GetGrain<IBundleGrain>("dc1"),
                new([new(key, null, [Read("a")])]) { Ticket = shared.Office.Issue(TicketHolder.User, bundled) });
            Assert.Contains("address 127.0.0.1", LineOf(alone), StringComparison.Ordinal);
            Assert.Equal(LineOf(alone), LineOf(bundled));
        }

        string LineOf(string user) =>
            Assert.Single(Cluster.Log.Lines, line => line.Contains($"Refused user '{user}'", StringComparison.Ordinal)).Split(user)[1];
    }

    [Fact]
    public async Task A_user_of_a_prefix_writes_and_reads_many_keys_at_once()
    {
        await GrantAsync();
        var client = shared.ClientOf(Cluster, User);
        Assert.True(Cluster.ClientServices.GetRequiredService<IDatacenterLinks>().TryGetLink(new("dc1"), out var link));
        await Cluster.WaitAsync(
            "the silos announce bundles", () => Task.FromResult(link.System), static told => told is { TakesBundles: true },
            static told => $"{told}");
        await Task.WhenAll(Enumerable.Range(0, 64).Select(async i =>
        {
            for (var round = 1; round <= 5; round++)
            {
                Assert.Equal(round, Assert.IsType<AppliedNumber>(await client.AddAsync(Keyspace, $"eu/many/{i}", 1)).Number);
                Assert.Equal(round, (long)Assert.IsType<ReadServed>(await client.GetAsync(Keyspace, $"eu/many/{i}")).Entry!.Version);
                Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<Rejected>(await client.PutAsync(Keyspace, $"us/{i}", "1")).Reason);
            }
        }));
    }

    private static PutOperation Put(string key) => new(Encoding.UTF8.GetBytes(key), "1"u8.ToArray());

    private static ReadRequest Read(string key) => new(Encoding.UTF8.GetBytes(key), Patience);

    private Task GrantAsync() => AccessCluster.GrantAsync(Cluster, new AccessRole(User, Keyspace, "eu/", AccessRight.Write));
}
