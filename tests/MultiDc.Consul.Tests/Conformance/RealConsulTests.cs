namespace MultiDc.Consul.Tests.Conformance;

[Trait("Tier", "system")]
[Trait("Group", "integrations")]
public sealed class RealConsulTests(RealConsul consul) : IClassFixture<RealConsul>
{
    public static TheoryData<string> Topics => [.. Table.Topics];

    [RealConsulTheory, MemberData(nameof(Topics))]
    public Task The_real_Consul_answers_as_the_table_says(string topic) => new Table(consul.Target).RunAsync(topic);

    [RealConsulFact]
    public async Task Answers_have_the_members_and_types_of_the_real_ones()
    {
        (string Pattern, string Because)[] known =
        [
            ("agent/*.Delegate*: absent here*", "there is no gossip"),
            ("agent/*.Protocol*: absent here*", "there is no gossip"),
            ("agent/*.Tags.*: absent here*", "there is no gossip"),
            ("agent/self .Coord: absent here*", "there is no gossip"),
            ("agent/self .Config.NodeID: absent here*", "there is no agent to describe"),
            ("agent/self .Config.Revision: absent here*", "there is no agent to describe"),
            ("agent/self .DebugConfig: absent here*", "there is no agent to describe"),
            ("agent/self .Stats: absent here*", "there is no agent to describe"),
            ("agent/self .Config.SessionTTLMin: Number here*", "Patroni reads it there"),
            ("*Meta.consul-network-segment: absent here*", "there are no segments"),
            ("*TaggedAddresses.*: absent here*", "only the addresses that were registered are there"),
            ("*Connect: absent here*", "Connect is not served"),
            ("*Proxy: absent here*", "Connect is not served"),
            ("*.Datacenter: String here, absent in Consul", "a list may have instances of several datacenters"),
            ("*.Interval: String here, absent in Consul", "later releases have it"),
            ("*.Timeout: String here, absent in Consul", "later releases have it"),
            ("*.Kind: String here, absent in Consul", "Consul leaves it out when it is empty"),
            ("agent/service*Index: Number here, absent in Consul", "the agent and the catalog are one registry"),
            ("session/* [].NodeChecks[]: absent here*", "a session depends on no check"),
            ("txn*.ConsistencyLevel: absent here*", "clients take these from the headers"),
            ("txn*.Index: absent here*", "clients take these from the headers"),
            ("txn*.KnownLeader: absent here*", "clients take these from the headers"),
            ("txn*.LastContact: absent here*", "clients take these from the headers"),
        ];
        await using var memory = await MemoryGateway.StartAsync();
        string[] seen = [.. Shapes.Compare(await Shapes.ReadAsync(memory.Api), await Shapes.ReadAsync(consul.Target.Api))];
        string[] problems =
        [
            .. seen.Where(line => !known.Any(one => Like.Matches(one.Pattern, line))).Select(static line => $"new: {line}"),
            .. known.Where(one => !seen.Any(line => Like.Matches(one.Pattern, line))).Select(static one => $"vanished: {one}"),
        ];
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }
}
