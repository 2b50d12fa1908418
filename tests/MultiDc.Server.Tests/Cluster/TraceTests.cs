using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.Client;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Cluster;

/// <summary>The spans of requests, as OpenTelemetry gets them.</summary>
[Collection(ClusterTests.Name)]
[Trait("Tier", "quick")]
public sealed class TraceTests(SharedCluster shared)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private MultiDcTestCluster Cluster => shared.Cluster;

    [Fact]
    public Task A_write_shows_what_it_waited_for() => WithoutElectionAsync("secret/traced", async client =>
    {
        var shard = Cluster.ShardOf("secret/traced");
        var term = (await Cluster.LeaderOfAsync(shard)).Term;
        using var trace = new TraceRecording();
        Assert.IsType<Applied>(await client.PutAsync("default", "secret/traced", "1"));
        var write = Assert.Single(trace.Named("write"));
        var served = Assert.Single(trace.Named("replica write"));

        // The slower follower answers after the write. A leader that is deposed first never hears of it.
        await Poll.UntilAsync(
            "both followers have answered", () => Cluster.LeaderOfAsync(shard),
            leader => trace.Named("follower").Length >= 2 || leader.Term != term, static leader => $"{leader}", Patience);

        Assert.Equal(write.SpanId, served.ParentSpanId);
        Assert.Equal(ActivityKind.Server, served.Kind);
        var parts = trace.Spans.Where(span => span.ParentSpanId == served.SpanId).ToArray();
        Assert.Equal(["apply", "flush", "follower", "follower", "wait"], parts.Select(static span => span.OperationName).Order());
        Assert.Equal(2, parts.Select(static span => span.GetTagItem("multidc.datacenter")).OfType<string>().Distinct().Count());
        Assert.All(parts, span => Assert.True(span.StartTimeUtc >= served.StartTimeUtc && span.Duration >= TimeSpan.Zero));
        Assert.Equal("Ok", write.GetTagItem("multidc.outcome"));
        Assert.DoesNotContain("secret", string.Join(' ', trace.Spans.SelectMany(static span => span.TagObjects)), StringComparison.Ordinal);
    });

    [Fact]
    public Task Writes_of_one_call_have_traces_of_their_own() => WithoutElectionAsync("traced/{one}", static async client =>
    {
        using var trace = new TraceRecording();
        var keys = Enumerable.Range(0, 20).Select(static i => $"traced/{{one}}/{i}");
        var writes = await Task.WhenAll(keys.Select(key => client.PutAsync("default", key, "1")));
        Assert.All(writes, static write => Assert.IsType<Applied>(write));
        Assert.Equal(
            trace.Named("write").Select(static span => span.SpanId.ToString()).Order(),
            trace.Named("replica write").Select(static span => span.ParentSpanId.ToString()).Order());
        Assert.Equal(20, trace.Named("apply").Length);
    });

    [Fact]
    public Task A_refused_write_says_why() => WithoutElectionAsync("traced/absent", static async client =>
    {
        using var trace = new TraceRecording();
        Assert.IsType<Rejected>(await client.CompareAndSetAsync("default", "traced/absent", "1", "2"));
        Assert.Equal("PreconditionFailed", Assert.Single(trace.Named("write")).GetTagItem("multidc.outcome"));
        Assert.Equal(ActivityStatusCode.Error, Assert.Single(trace.Named("replica write")).Status);
    });

    // Every attempt has a span on its replica, and an election causes further attempts. For the same reason, each run gets a client that
    // remembers no former leaders, and does not repeat a write that is only slow.
    private Task WithoutElectionAsync(string key, Func<IMultiDcClient, Task> test) => Cluster.WhileLedAsync(Cluster.ShardOf(key), async _ =>
    {
        var links = Cluster.ClientServices.GetRequiredService<IDatacenterLinks>();
        var time = TimeProvider.System;
        using var router = new ShardRouter(
            links, new() { AttemptTimeout = TimeSpan.FromSeconds(20) }, time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        await test(new MultiDcClient(
            links, new(links, time, NullLogger<RingCache>.Instance), router, new() { DefaultTimeout = Patience }, time, static () => 0.5));
    });
}
