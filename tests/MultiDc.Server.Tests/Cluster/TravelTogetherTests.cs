using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>Calls that carry many writes or reads, as clients make them when others are under way.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class TravelTogetherTests(SharedCluster shared)
{
    private static readonly TimeSpan Patience = MultiDcTestCluster.Patience;

    private MultiDcTestCluster Cluster => shared.Cluster;

    [Fact]
    public Task Each_write_has_its_own_result_in_the_order_they_were_asked_in() => WithLeaderAsync(6, async (leader, _, sessions) =>
    {
        var elsewhere = KeyOfAnotherShard();
        WriteRequest[] writes =
        [
            new(sessions[0], new(1), new PutOperation(Key("a"), "1"u8.ToArray()), Patience),
            new(sessions[1], new(1), new PutOperation(ReadOnlyMemory<byte>.Empty, "1"u8.ToArray()), Patience),
            new(sessions[2], new(1), new CompareAndSetOperation(Key("a"), "2"u8.ToArray(), "3"u8.ToArray()), Patience),
            new(sessions[3], new(1), new PutOperation(elsewhere, "1"u8.ToArray()), Patience),
            new(sessions[4], new(1), new AddOperation(Key("a"), 4), Patience),
            new(sessions[0], new(1), new PutOperation(Key("a"), "1"u8.ToArray()), Patience),
            new(new(ulong.MaxValue), new(1), new PutOperation(Key("a"), "9"u8.ToArray()), Patience),
        ];
        var results = (await leader.WriteManyAsync(new(writes))).Results;
        var first = Assert.IsType<Applied>(results[0]);
        Assert.Equal(
            [null, RejectionReason.InvalidArgument, RejectionReason.PreconditionFailed, RejectionReason.WrongShard, null, null, RejectionReason.SessionExpired],
            results.Select(static result => (result as Rejected)?.Reason));
        Assert.Equal(5, Assert.IsType<AppliedNumber>(results[4]).Number);
        Assert.Equal(first.Revision, Assert.IsType<Applied>(results[5]).Revision);
        Assert.Empty((await leader.WriteManyAsync(new([]))).Results);
    });

    [Fact]
    public Task Reads_are_answered_in_order_and_no_more_than_makes_a_large_reply() =>
        WithLeaderAsync(1, async (leader, follower, sessions) =>
        {
            for (var i = 0; i < 5; i++)
            {
                var put = new PutOperation(Key($"large/{i}"), new byte[100_000 + i]);
                Assert.IsType<Applied>(await leader.WriteAsync(new(sessions[0], new((ulong)i + 1), put, Patience)));
            }

            Assert.Equal([100_000, 100_001], await SizesAsync("large/0", "large/1", "large/2", "large/3", "large/4"));
            Assert.Equal([null, 100_004, null], await SizesAsync("none", "large/4", "none"));
            var many = await SizesAsync([.. Enumerable.Range(0, 1000).Select(static i => i == 255 ? "large/1" : "none")]);
            Assert.Equal(256, many.Length);
            Assert.Equal(100_001, many[255]);
            Assert.Empty(await SizesAsync());

            var refused = (await follower.ReadManyAsync(new([Read("a"), Read("b")]))).Results;
            Assert.All(refused, static result => Assert.Equal(RejectionReason.NotLeader, Assert.IsType<ReadRejected>(result).Reason));

            async Task<int?[]> SizesAsync(params string[] keys) =>
                [.. (await leader.ReadManyAsync(new([.. keys.Select(Read)]))).Results
                    .Select(static result => Assert.IsType<ReadServed>(result).Entry?.Value.Length)];
        });

    [Fact]
    public async Task Many_callers_of_large_values_all_get_theirs()
    {
        const int Callers = 48;
        var client = Cluster.Client;
        Assert.All(
            await Task.WhenAll(Enumerable.Range(0, Callers).Select(i => client.PutAsync("default", Key($"each/{i}"), new byte[200_000 + i]))),
            static result => Assert.IsType<Applied>(result));
        var read = await Task.WhenAll(Enumerable.Range(0, Callers).Select(i => client.GetAsync("default", Key($"each/{i}"))));
        Assert.Equal(Enumerable.Range(200_000, Callers), read.Select(static result => Assert.IsType<ReadServed>(result).Entry!.Value.Length));
    }

    private static ReadRequest Read(string key) => new(Key(key), Patience);

    private static string Text(string key) => $"{{together}}/{key}";

    private static byte[] Key(string key) => System.Text.Encoding.UTF8.GetBytes(Text(key));

    private byte[] KeyOfAnotherShard()
    {
        var own = Cluster.ShardOf(Text("a"));
        var other = Enumerable.Range(0, 100).Select(static i => $"other/{i}").First(key => Cluster.ShardOf(key) != own);
        return System.Text.Encoding.UTF8.GetBytes(other);
    }

    // Replicas are asked here, and not by a client that would look for the leader.
    private Task WithLeaderAsync(int sessions, Func<IReplicaGrain, IReplicaGrain, SessionId[], Task> act) =>
        Cluster.WhileLedAsync(Cluster.ShardOf(Text("a")), async leads =>
        {
            var leader = Cluster.Replica(leads);
            var elsewhere = Cluster.Clients.Keys.First(datacenter => datacenter != leads.Datacenter);
            var opened = new List<SessionId>();
            while (opened.Count < sessions)
            {
                var session = (await leader.OpenSessionAsync(new(Patience))).Session;
                opened.Add(session ?? throw new InvalidOperationException($"{leads} does not lead"));
            }

            await act(leader, Cluster.Replica(new(leads.Shard, elsewhere)), [.. opened]);
        });
}
