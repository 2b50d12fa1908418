using MultiDc.Client;
using MultiDc.TestingHost;
using MultiDc.Trials.Drills.GlobalGrains;

namespace MultiDc.Host.Tests.Commands;

public sealed class GrainsCommandTests
{
    /// <summary>Stores what one silo of the application "mart" would, which owns cart/ann. The cluster us is drained.</summary>
    internal static async Task AddApplicationAsync(MultiDcKeyspace keyspace)
    {
        await keyspace.PutAsync(
            "multidc.lock/mart/global/{mart}/silos/7",
            """x 1:{"id":"7","cluster":"eu\u001b","address":"a","relay":"r","certificate":"c"}""");
        await keyspace.PutAsync("mart/global/{mart}/settings", """1:{"off":[],"next":null,"drained":["us"],"objection":null}""");
        await keyspace.PutAsync(
            "mart/global/{mart}/status/7", """1:{"seen":0,"grains":3,"objection":null,"warnings":["'cart' differs"]}""");
        await keyspace.PutAsync("mart/owners/{cart/ann}", $$"""1:{"silo":"7","activation":"{{Guid.Empty}}"}""");
    }

    [Theory]
    [InlineData("list mart", 0, @"are on\n.*\n\$'eu\\x1b' +open +1 +3\nus +drained +0 +0")]
    [InlineData(
        "list mart --json", 0, """{"off":\[],"switching":false,"clusters":\[.*{"cluster":"us","state":"drained","silos":0,"grains":0}""")]
    [InlineData("list mart", 0, "warning: 'cart' differs")]
    [InlineData("list mart --json", 0, """],"warnings":\[".+cart.+ differs"]}""")]
    [InlineData("locate mart cart/ann --json", 0, """{"cluster":"eu.*","silo":"a","relay":"r"}""")]
    [InlineData("locate mart cart/bob", 1, "no cluster owns 'cart/bob'")]
    [InlineData("locate mart order/42", 0, "silo a")]
    [InlineData("locate mart order/42 --key-type string", 1, "no cluster owns")]
    [InlineData("locate mart cart/42", 2, "the string '42' .* or the integer '42' .*--key-type")]
    [InlineData("locate mart ann", 2, "TYPE/KEY")]
    [InlineData("locate marts cart/ann", 1, "no silo of this application")]
    [InlineData("list marts", 1, "no silo of this application")]
    [InlineData("list sh/op", 2, "is not a valid application name")]
    [InlineData("list mart -k other", 3, "other")]
    [InlineData("drain mart eu\e", 3, "last open cluster")]
    [InlineData("on mart asia", 3, "no silo of cluster .*asia")]
    [InlineData("off new", 0, "global grains are off")]
    [InlineData("off new cart", 0, "global grains are on, except cart")]
    public async Task Commands_print_the_records_and_refuse_with_a_reason(string line, int exitCode, string pattern)
    {
        using var store = new InMemoryMultiDc();
        await AddApplicationAsync(store.Client.Keyspace("default"));
        await store.Client.PutAsync("default", "new/state/{cart/ann}/cart", "1:{}");
        await store.Client.PutAsync("default", "mart/keytypes", """1:{"order":"integer"}""");
        await store.Client.PutAsync("default", "mart/owners/{order/2A}", $$"""1:{"silo":"7","activation":"{{Guid.Empty}}"}""");
        var ended = await new CommandRun(new()) { OtherClient = store.Client }.RunAsync(["grains", .. line.Split(' ')]);
        Assert.Matches(pattern, ended.Out + ended.Error);
        Assert.DoesNotContain('\e', ended.Out + ended.Error);
        Assert.Equal(exitCode, ended.ExitCode);
    }

    [Theory]
    [InlineData("1 1 increment a 0|2 3 get a |2 4 1|3 5 get a |3 6 0", "")]
    [InlineData("1 1 increment a 0|1 2 0|2 3 get a |2 4 0|", "not linearizable")]
    [InlineData("1 1 increment a 0|1 2 0|2 3 cached-get a |3 4 hit  |3 4 |2 5 0|", "not linearizable")]
    [InlineData("1 1 increment a 0|1 2 1|", "not linearizable")]
    [InlineData("1 1 audit  |1 2 5|", "a sum other than 0")]
    [InlineData("1 1 append j x|1 2 x|2 3 list j |2 4 y,y|", "lacks 1 acknowledged events, and repeats 1")]
    public void The_drill_finds_stale_answers_repeated_calls_and_losses(string events, string problem)
    {
        var found = string.Concat(new GrainHistory([.. GrainHistory.Parse(events.Replace('|', '\n'))]).FindProblems());
        Assert.True(problem == "" ? found == "" : found.Contains(problem), found);
    }

    [Theory]
    [InlineData("dc1/price", 4, 9, true)]
    [InlineData("dc1/price", 1, 2, false)]
    [InlineData("dc1/price", 6, 9, false)]
    [InlineData("dc1", 4, 9, false)]
    public void The_drill_excuses_only_stale_prices_and_only_while_they_are_not_global(string key, long from, long to, bool isExcused)
    {
        var history = new GrainHistory([new("increment", key, "0", 1, 2, "0"), new("cached-get", key, "", 3, 5, "0")]);
        Assert.Equal(isExcused, !history.WithoutPriceReads(from, to).FindProblems().Any());
    }

    [Fact]
    public void Cached_reads_without_a_hit_prove_nothing()
    {
        string[] kinds = ["get", "increment", "transfer", "audit", "append", "list"];
        GrainCall[] others = [.. kinds.Select(static kind => new GrainCall(kind, kind, "0", 1, 2, "0"))];
        var read = new GrainCall("cached-get", "dc1/price", "", 1, 2, "0");
        Assert.True(new GrainsReport(new(others), []).IsKept);
        Assert.False(new GrainsReport(new([.. others, read]), []).IsKept);
        Assert.True(new GrainsReport(new([.. others, read, new("hit", "", "", 1, 1, "")]), []).IsKept);
    }
}
