using System.Text.Json;
using System.Text.Json.Nodes;
using MultiDc.Backup;
using MultiDc.Host.Salvage;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Tests.Salvage;

/// <summary>Copies whose decider, shard 0, has compacted its log within term 2.</summary>
public sealed class IntentPlanTests
{
    private static readonly AttemptId Attempt = new(0, 2, 7);
    private static readonly AttemptId AfterTerm = new(0, 2, ulong.MaxValue);
    private static readonly SalvagedIntent Intent = new(Attempt, ["k"u8.ToArray()], new(1, 2, 3));

    [Fact]
    public void A_part_that_one_shard_has_applied_is_applied_in_the_others()
    {
        ShardPlan[] shards = [Shard(0), Shard(1, finished: [Attempt]), Shard(2, intents: [Intent])];
        Assert.Equal([Intent], new IntentPlan(shards).Resolve(shards[2]).Committed);
        Assert.Empty(new IntentPlan([shards[0], Shard(1), shards[2]]).Resolve(shards[2]).Committed);
    }

    [Fact]
    public void A_decider_whose_log_is_too_short_says_that_it_cannot_tell()
    {
        ShardPlan[] shards = [Shard(0), Shard(1, finished: [Attempt with { Term = 1 }, Attempt, Attempt with { Number = 8 }])];
        Assert.Equal(
            "the copy of bank/0 cannot tell whether it has its part of what shard bank/1 has applied. The newest first: 0.2.8, 0.2.7",
            Assert.Single(new IntentPlan(shards).Describe(shards[1])));
    }

    [Fact]
    [Trait("Check", "true")]
    public void Transactions_in_a_salvage_file_are_written_as_ever_and_read()
    {
        const string Golden = """
            {"intents":[{"attempt":{"decider":0,"term":2,"number":7},"keys":["aw=="],"entries":{"offset":1,"bytes":2,"count":3}}],
             "commits":[{"attempt":{"decider":0,"term":2,"number":7},"preparedAt":{"1":9}}],
             "finished":[{"decider":0,"term":2,"number":7}],"knownAfter":{"decider":0,"term":2,"number":18446744073709551615}}
            """;
        SalvagedTransactions written = new([Intent], [new(Attempt, new Dictionary<int, ulong> { [1] = 9 })], [Attempt], AfterTerm);
        Assert.All(
            [written, JsonSerializer.Deserialize<SalvagedTransactions>(Golden, BackupManifest.Json)],
            static one => Assert.Equal(
                JsonNode.Parse(Golden)!.ToJsonString(), JsonSerializer.SerializeToNode(one, BackupManifest.Json)!.ToJsonString()));
    }

    private static ShardPlan Shard(int number, SalvagedIntent[]? intents = null, AttemptId[]? finished = null)
    {
        var address = new ReplicaAddress(new("bank", number), new("east"));
        SalvagedTransactions transactions = new(intents ?? [], [], finished ?? [], AfterTerm);
        return new(address.Shard, new("file", address, new($"{address}", default, 2, 100) { Transactions = transactions }));
    }
}
