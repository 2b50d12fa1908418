using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using static MultiDc.Host.Tests.Commands.StoredStreams;

namespace MultiDc.Host.Tests.Commands;

public sealed class StreamsCommandTests : IDisposable
{
    private readonly InMemoryMultiDc store = new();

    private MultiDcKeyspace Keyspace => store.Client.Keyspace("default");

    public void Dispose() => store.Dispose();

    internal static async Task<CommandRun> PrepareAsync(IMultiDcClient client, params IEnumerable<string> others)
    {
        await Task.WhenAll(Create("\e[2J<b>", others).Select(one => client.Keyspace("default").PutAsync(one.Key, one.Value)));
        return new(new()) { OtherClient = client, Time = new FakeTimeProvider(DateTimeOffset.UnixEpoch.AddSeconds(50)) };
    }

    [Theory]
    [InlineData("list post", 0, @"a +5 +500 +0 +0 +0 +0 s +0\nevents:orders:b +5 +500 +2 +1 +3 +30 s +3\n\$'events:orders:c\\u009b' ")]
    [InlineData("list post --behind --limit 1", 0, @"PARKED\nevents:orders:b .*\n\z")]
    [InlineData("list post --limit 2", 0, @"orders:b .*\nthere are more.* --after events:orders:b\n")]
    [InlineData("list post --after events:orders:b", 0, @"PARKED\n.*orders:c.* 0\n\z")]
    [InlineData("list post --behind --after events:orders:b", 0, "^none found")]
    [InlineData("list post --behind --json", 0, """^{"stream":"events:orders:b",.*"backlog":3,"lagSeconds":30,"parked":3}\n\z""")]
    [InlineData("list post events:orders:b", 0, @"01 +explicit +yes +3 +30 s +1 +eu +\$'cart:.*\n.*02 +implicit +no +0 +0 s +1 ")]
    [InlineData("list post events:orders:b --limit 1", 0, $"explicit.*\nthere are more.* --after {First}")]
    [InlineData($"list post events:orders:b --after {First}", 0, $"CONSUMER\n{Second}")]
    [InlineData("list post events:orders:x", 1, "no stream 'events:orders:x'")]
    [InlineData("list post orders", 2, "PROVIDER:NAMESPACE:KEY")]
    [InlineData("list post events:orders:5%", 2, "%25")]
    [InlineData("list posts", 1, "has no streams")]
    [InlineData("list post -k other", 3, "other")]
    [InlineData("parked post", 0, $@"^events:orders:ab 7.0 --subscription {Second}\n.*00:00:05Z.*\n +\$'System.FormatE.*\n +at Cart")]
    [InlineData("parked post --limit 1 --json", 0, "^{.*FormatException.*}\nthere are more")]
    [InlineData($"parked post events:orders:b --subscription {Gone}", 0, "^events:orders:b 7.1")]
    [InlineData("parked post events:orders:a", 0, "no events are parked")]
    [InlineData("parked post events:orders:x", 1, "no stream 'events:orders:x'")]
    [InlineData("parked posts", 1, "has no streams")]
    [InlineData("discard post --yes", 2, "exactly one of")]
    [InlineData("discard post --all --yes", 2, "exactly one of")]
    [InlineData("discard post  --all --yes", 2, "'' is not a stream name")]
    [InlineData("discard post events:orders:ab --yes", 2, "exactly one of")]
    [InlineData("discard post events:orders:b 7.1 --all --yes", 2, "exactly one of")]
    [InlineData("discard post events:orders:b --all-streams --yes", 2, "exactly one of")]
    [InlineData($"discard post --all-streams --yes --subscription {First}", 2, "needs a STREAM")]
    [InlineData("discard post events:orders:b --subscription  --all --yes", 2, "not a subscription id")]
    [InlineData("discard post events:orders:b --all", 2, "give --yes")]
    [InlineData("discard post events:orders:b 7", 2, "not a token")]
    [InlineData("discard post events:orders:b 7.0", 2, "parked for 2 subscriptions")]
    [InlineData("discard post events:orders:b 7.2", 1, "is not parked")]
    [InlineData("discard post events:orders:b 7.1", 0, "discarded 1 event", 3)]
    [InlineData($"discard post events:orders:b 7.0 --subscription {First}", 0, "discarded 1 event", 3)]
    [InlineData("discard post events:orders:b --all --yes", 0, "discarded 3 events", 1)]
    [InlineData("retry post events:orders:ab 7.0", 0, "queued 1 event", 3, 1)]
    [InlineData("retry post events:orders:x --all", 1, "no stream")]
    [InlineData("retry post --all-streams", 3, "queued 3 events.*\n.*1 event whose subscription no longer exists", 1, 3)]
    public async Task Commands_show_the_records_and_change_only_what_is_named(
        string line, int exitCode, string pattern, int parked = 4, int queued = 0)
    {
        var run = await PrepareAsync(store.Client, "a", "c\u009b");

        var ended = await run.RunAsync(["streams", .. line.Split(' ')]);

        Assert.Matches(pattern, (ended.Out + ended.Error).ReplaceLineEndings("\n"));
        Assert.DoesNotMatch("[\e\u009b]", ended.Out + ended.Error);
        Assert.Equal(exitCode, ended.ExitCode);
        Assert.Equal(parked, await Keyspace.CountAsync("post/streams/parked/"));
        Assert.Equal(queued, await Keyspace.CountAsync("post/streams/outbox/"));
        Assert.Equal(Math.Sign(queued), await Keyspace.CountAsync("post/streams/scan"));
    }

    [Fact]
    public async Task Keys_are_typed_and_shown_as_the_application_writes_them()
    {
        const string Stream = "0f8fad5b-d9cb-469f-a165-70867728950e";
        await Task.WhenAll(Create("2A", $"{new Guid(Stream):N}").Select(one => Keyspace.PutAsync(one.Key, one.Value)));
        await Keyspace.PutAsync("post/keytypes", """1:{"cart":"integer"}""");
        var run = new CommandRun(new()) { OtherClient = store.Client };

        foreach (var line in new[] { "list post events:orders:b", "parked post", "unsubscribe post --absent --dry-run" })
        {
            var shown = (await run.RunAsync(["streams", .. line.Split(' ')])).Out;
            Assert.Contains("cart:42", shown, StringComparison.Ordinal);
            Assert.DoesNotContain("cart:2A", shown, StringComparison.Ordinal);
        }

        Assert.Equal(0, (await run.RunAsync("streams", "delete", "post", $"events:orders:{Stream}", "--yes")).ExitCode);
        Assert.Equal(0, await Keyspace.CountAsync("post/streams/heads/{multidc.stream/events:orders:0f8f"));
    }

    [Theory]
    [InlineData("unsubscribe post --yes", 2, "select the subscriptions")]
    [InlineData("unsubscribe post events:orders:b --yes", 2, "select the subscriptions")]
    [InlineData("unsubscribe post --class  --yes", 2, "--class is empty")]
    [InlineData("unsubscribe post --absent", 2, "give --yes")]
    [InlineData("unsubscribe post --cluster eu --yes", 3, "no silo is running")]
    [InlineData("unsubscribe post --class cart --dry-run", 0, "3 undelivered events\n.*\nwould remove 2 subscriptions and the record")]
    [InlineData("unsubscribe post --class other --yes", 1, "no subscription matches.*takes the grain type")]
    [InlineData($"unsubscribe post events:orders:b --subscription {Gone} --yes", 1, "no subscription matches")]
    [InlineData($"unsubscribe post events:orders:b --subscription {Second} --yes", 3, "kept 1 implicit subscription")]
    [InlineData($"unsubscribe post events:orders:b --subscription {First} --yes", 0, "removed 1 subscription\n", 4)]
    [InlineData("unsubscribe post --class cart --cluster eu --yes", 0, $"^events:orders:b {First}", 4)]
    [InlineData("unsubscribe post --absent --yes", 0, $"^events:orders:b {First}", 4)]
    [InlineData("unsubscribe post --class cart --yes", 0, "removed 2 subscriptions", 3)]
    [InlineData("consumers post", 0, @"cart +orders +-")]
    [InlineData("delete post --yes", 2, "exactly one of")]
    [InlineData("delete post events:orders:b --provider events --yes", 2, "exactly one of")]
    [InlineData("delete post events:orders:b", 2, "give --yes")]
    [InlineData("delete post events:orders:x --yes", 1, "no stream")]
    [InlineData("delete post --provider event --yes", 1, "no streams of provider 'event'")]
    [InlineData("delete post --provider events --dry-run", 0, "b: 5 events, 2 subscriptions, 3 parked(.|\n)*would delete 4 streams")]
    [InlineData("delete post events:orders:b --yes", 0, "deleted 1 stream", 2)]
    [InlineData("delete post --provider events --yes", 0, "deleted 4 streams", 0)]
    [InlineData("park post events:orders:a", 1, "no such subscription is waiting")]
    [InlineData($"park post events:orders:b --subscription {Second}", 1, "no such subscription is waiting")]
    [InlineData("park post events:orders:b --dry-run", 0, $"^events:orders:b 9.0 --subscription {First}(.|\n)*nothing was parked")]
    public async Task Cleanup_commands_remove_only_what_is_named(string line, int exitCode, string pattern, int heads = 5)
    {
        var run = await PrepareAsync(store.Client, "a", "c\u009b");

        var ended = await run.RunAsync(["streams", .. line.Split(' ')]);

        Assert.Matches(pattern, (ended.Out + ended.Error).ReplaceLineEndings("\n"));
        Assert.DoesNotMatch("[\e\u009b]", ended.Out + ended.Error);
        Assert.Equal(exitCode, ended.ExitCode);
        Assert.Equal(heads, await Keyspace.CountAsync("post/streams/heads/"));
        Assert.Equal(heads == 0, await Keyspace.CountAsync("post/streams/") == 0);
        Assert.Equal(heads == 3, await Keyspace.CountAsync("post/global/") == 0);
    }

    [Fact]
    public async Task The_events_of_a_retired_class_stay_parked_when_they_are_retried()
    {
        var run = await PrepareAsync(store.Client);
        await run.RunAsync("streams", "unsubscribe", "post", "--class", "cart", "--yes");

        var retry = await run.RunAsync("streams", "retry", "post", "--all-streams");

        Assert.Contains("cannot retry 4 events", retry.Error);
        Assert.Equal(4, await Keyspace.CountAsync("post/streams/parked/"));
        Assert.Equal(0, await Keyspace.CountAsync("post/streams/outbox/"));
    }

    [Theory]
    [InlineData("retry")]
    [InlineData("discard")]
    public async Task A_dry_run_counts_the_parked_events_and_leaves_them(string verb)
    {
        var run = await PrepareAsync(store.Client);

        var ended = await run.RunAsync("streams", verb, "post", "--all-streams", "--dry-run");

        Assert.Contains($"would {verb} 4 parked events", ended.Out);
        Assert.Equal(4, await Keyspace.CountAsync("post/streams/parked/"));
    }

    [Fact]
    public async Task Parking_moves_the_subscription_past_one_event_and_shows_its_type_and_content()
    {
        var run = await PrepareAsync(store.Client);

        await run.RunAsync("streams", "park", "post", "events:orders:b");

        var parked = await run.RunAsync("streams", "parked", "post", "events:orders:b", "--subscription", First);
        Assert.Matches(@"(?s)9\.0 .*An operator has parked it.*type: System.String\s+content: .tea", parked.Out);
        Assert.Matches(@"01 +explicit +yes +2 ", (await run.RunAsync("streams", "list", "post", "events:orders:b")).Out);
    }

    [Fact]
    public async Task A_subscription_is_behind_only_until_its_parked_event_is_discarded()
    {
        string[] list = ["streams", "list", "post", "events:orders:b", "--behind"];
        var run = await PrepareAsync(store.Client);
        Assert.Contains(Second, (await run.RunAsync(list)).Out);

        await run.RunAsync("streams", "discard", "post", "events:orders:b", "7.0", "--subscription", Second);

        var ended = await run.RunAsync(list);
        Assert.Contains(First, ended.Out);
        Assert.DoesNotContain(Second, ended.Out);
    }

    [Theory]
    [InlineData("no", 4)]
    [InlineData("yes", 0)]
    public async Task A_person_is_asked_before_all_events_are_discarded(string answer, int parked)
    {
        var run = await PrepareAsync(store.Client);
        run.ErrorIsTerminal = true;
        run.Input = answer;

        Assert.Contains("deletes 4 parked events", (await run.RunAsync("streams", "discard", "post", "--all-streams")).Error);
        Assert.Equal(parked, await Keyspace.CountAsync("post/streams/parked/"));
    }

    [Fact]
    public async Task Retries_that_overlap_or_lose_their_answer_queue_an_event_once()
    {
        string[] retry = ["streams", "retry", "post", "events:orders:ab", "7.0"];
        var run = await PrepareAsync(store.Client);
        var overtaken = WriteFault.Custom(async send =>
        {
            Assert.Equal(4, (await run.RunAsync(retry)).ExitCode);
            return await send();
        });
        store.Faults.NextWrites(overtaken, WriteFault.AnswerLost);

        var ended = await run.RunAsync(retry);

        Assert.Equal("", ended.Error);
        Assert.StartsWith("queued 0 events", ended.Out);
        Assert.Equal(1, await Keyspace.CountAsync("post/streams/outbox/"));
    }
}
