using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Hosting;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Storage;
using MultiDc.OrleansStreams.Tests.Hosting;
using Orleans.Metadata;
using static MultiDc.OrleansStreams.Tests.Formats.Examples;

namespace MultiDc.OrleansStreams.Tests.Formats;

[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class StoredFormatTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    private const long Noon = 1_767_268_800_000;

    private DurableStreamProvider Provider => hosts.Default.GetRequiredKeyedService<DurableStreamProvider>("events");

    [Fact]
    public async Task A_commit_writes_the_golden_keys_and_values_and_they_are_read_back()
    {
        var before = new StreamHead(Orders.Text)
        {
            Last = new(20, 1), Deleted = new(10, 2), Events = 5, DeletedEvents = 3, Bytes = 500, DeletedBytes = 300, OldestAt = Noon - 1,
            Producers = [new(Id, 7, 8)], Outboxes = [new("{cart/ada}", ["entry"])],
        };
        var subscription = new SubscriptionRecord(Cart, 9, new(20, 0))
        {
            Events = 4, Bytes = 400, IsAbsent = true, Rewind = Id, Parked = [new(20, 0)], Unreported = new(20, 0),
        };
        var commit = new Commit(before, 30, new(TimeSpan.Zero, Noon)) { Head = before with { Due = DueMinutes.Of(Noon) } };
        RequestContext.Set("user", "ada");
        commit.Append([Event, .. Provider.Codec.Encode<object>(["tea"])]);
        commit.Save(subscription);
        commit.Park(new(new(Orders.Text, Id, Cart.Consumer, IsImplicit: true, new(20, 0), Noon, "two\nlines"), Event));
        commit.Seal();
        var store = new StreamStore(Provider.Keyspace, Orders, claim: 0);

        await store.WriteAsync(commit);

        Golden.Check("stored-1.txt", await hosts.Store.Client.Keyspace("default").ScanAsync("shop/")
            .Select(static entry => $"{StoredValue.KeyOf(entry)}\t{Golden.TextOf(entry.Value)}").ToArrayAsync());
        Assert.Equivalent(new StoredStream(commit.Head, [subscription]), await store.LoadAsync(), strict: true);
        Assert.Equivalent(commit.Record, (await store.ReadAsync(before.Last, commit.Head, 100)).Records.Single(), strict: true);
    }

    [Fact]
    public void Outbox_entries_and_the_keys_of_unusual_names_are_those_of_the_golden_file()
    {
        var keys = new StreamKeys(new("shop"));
        var entry = StreamKeys.OutboxEntry(255, 16, Id);
        StreamName[] names =
        [
            Orders,
            StreamName.Of("a/{b}", StreamId.Create("c:d", "%\n ж")),
            StreamName.Of("events", StreamId.Create(ReadOnlySpan<byte>.Empty, new byte[] { 0, 255 })),
            StreamName.Of("events", StreamId.Create("orders", new string('x', 1000))),
        ];

        Golden.Check("keys-1.txt",
        [
            keys.ScanRequest,
            keys.MarksAt("events", DueMinutes.Now),
            keys.MarksAt("a/{b}", DueMinutes.AbsentSubscriber),
            .. names.Select(name => keys.Claim(StreamKeys.TagOf(name))),
            .. names.Select(name => keys.Outbox(name, "{cart/ada}") + entry),
            Golden.TextOf(EventValue.Of(new StreamAddress(Orders.Text), [Event])),
        ]);
    }

    [Fact]
    public void The_record_of_a_consumer_and_the_later_members_are_those_of_the_golden_file()
    {
        var manifest = hosts.Default.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest;
        var consumer = Assert.Single(ConsumerRecorder.ConsumersOf(manifest), static one => one.Type == "forwarder");
        var parked = new ParkedHeader(Orders.Text, Id, Cart.Consumer, IsImplicit: true, new(20, 0), Noon, "error") { Content = "{}" };

        Golden.Check(
            "consumers-1.txt",
            $"{new ApplicationKeys("shop").Consumer(consumer)}\t{Golden.TextOf(StoredValue.OfJson(consumer))}",
            Golden.TextOf(StoredValue.OfJson(new SubscriptionRecord(Cart, 9, new(20, 0)) { Home = "blue" })),
            Golden.TextOf(StoredValue.OfJson(new StreamHead(Orders.Text) { Unsubscribed = [Id] })),
            Golden.TextOf(StoredValue.OfJson(parked)));
    }

    [Fact]
    public void The_id_of_an_implicit_subscription_is_that_of_the_golden_file()
    {
        var stream = StreamName.Of("events", StreamId.Create("in", "ada"));

        var subscriber = Assert.Single(Provider.Implicit.Find(stream), static one => one.Consumer == "forwarder:ada");

        Golden.Check("implicit-1.txt", $"{stream}\t{Golden.TextOf(StoredValue.ToJson(subscriber))}");
    }
}
