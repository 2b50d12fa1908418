using System.Text.Json;
using System.Text.Json.Nodes;
using MultiDc.Server.Diagnostics;

namespace MultiDc.Web.Tests.Diagnostics;

/// <summary>What the page gets.</summary>
public sealed class SystemOverviewTests
{
    [Fact]
    public void Nobody_is_behind_by_entries_before_the_first_index()
    {
        // The followers say 98, as one that joins says 0. The leader has committed 100.
        var system = new Pictures();
        var shard = (system with { Keyspaces = [system.Keyspaces[0] with { FirstIndex = 99 }] }).Take().Shards
            .First(static shard => shard.Name == "orders/0");
        Assert.Equal(1UL, shard.BehindIn(new("dc2")));
    }

    [Fact]
    public void The_overview_keeps_the_fields_that_were_released()
    {
        var before = new Pictures
        {
            At = Pictures.Noon - TimeSpan.FromSeconds(2),
            Answered = 10,
            Keyspaces = [new("orders", 1, [new("dc1"), new("dc2")])],
            Datacenters = [new("dc1"), new("dc2")],
        };
        var now = (before with { At = Pictures.Noon, Answered = 50, Lost = ["dc2"] }).Take();
        var overview = SystemOverview.Of(
            "shop", new("dc1"), before.Take(), now,
            new([], [new(Pictures.Noon.ToUnixTimeMilliseconds(), default, "datacenter dc2 does not answer", true, null)]), _ => null);
        var released = JsonNode.Parse(
            """
            {"at":"2030-01-02T12:00:00+00:00","system":"shop","seenFrom":"dc1","survives":false,"reasons":[
            "datacenter dc2 does not answer: its gateways refuse connections",
            "2 shards cannot serve now: multidc.ring/0, orders/0",
            "keyspace orders has replicas in 2 datacenters, and needs three to survive the loss of one",
            "without dc1, 2 shards of 2 would stop"],
            "datacenters":[{"name":"dc1","answers":true,"trouble":null,"isDispensable":false,"leaders":2,"replicas":2,"behind":0,
            "silos":[{"name":"dc1-a","leaders":2,"replicas":2,"problem":null,"isLeaving":false}],
            "links":[{"to":"dc2","isUp":false,"roundTrip":null,"trouble":null}],
            "traffic":{"readsPerSecond":20,"writesPerSecond":20,"readP50":0.75,"readP99":0.995,"writeP50":0.75,"writeP99":0.995}},
            {"name":"dc2","answers":false,"trouble":"its gateways refuse connections","isDispensable":false,
            "leaders":0,"replicas":0,"behind":0,"silos":[],"links":[],
            "traffic":{"readsPerSecond":0,"writesPerSecond":0,"readP50":null,"readP99":null,"writeP50":null,"writeP99":null}}],
            "keyspaces":[{"name":"orders","shards":1,"places":["dc1","dc2"],"isChanging":false}],
            "traffic":{"readsPerSecond":20,"writesPerSecond":20,"readP50":0.75,"readP99":0.995,"writeP50":0.75,"writeP99":0.995},
            "moves":[],
            "events":[{"at":"2030-01-02T12:00:00+00:00","text":"datacenter dc2 does not answer","isLoss":true}]}
            """);
        AssertHas(released, JsonNode.Parse(JsonSerializer.Serialize(overview, OverviewJson.Default.SystemOverview)));

        static void AssertHas(JsonNode? old, JsonNode? present)
        {
            if (old is JsonObject fields)
            {
                Assert.All(fields, one => Assert.True(present!.AsObject().ContainsKey(one.Key), one.Key));
                Assert.All(fields, one => AssertHas(one.Value, present![one.Key]));
            }
            else if (old is JsonArray items)
            {
                Assert.Equal(items.Count, present!.AsArray().Count);
                Assert.All(items, (item, i) => AssertHas(item, present[i]));
            }
            else
            {
                Assert.Equal(old?.ToJsonString(), present?.ToJsonString());
            }
        }
    }

    /// <summary>A silo that was restarted counts from zero again.</summary>
    [Fact]
    public void A_restart_is_no_negative_traffic()
    {
        var (before, after) = (new Pictures { Answered = 50 }.Take(), new Pictures { Answered = 10 }.Take());
        var traffic = Traffic.Between(before.Silos.Take(1), after.Silos.Take(1), TimeSpan.FromSeconds(2));
        Assert.Equal((5, 5), (traffic.ReadsPerSecond, traffic.WritesPerSecond));
    }
}
