using System.Text;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using MultiDc.OrleansStreams.Tests.Hosting;
using MultiDc.Seeding;
using Orleans.Serialization;

namespace MultiDc.OrleansStreams.Tests.Formats;

[GenerateSerializer, Alias("EvolvingOrder")]
public record EvolvingOrder([property: Id(0)] string Customer, [property: Id(1)] int Amount);

[GenerateSerializer, Alias("EvolvingRushOrder")]
public sealed record EvolvingRushOrder(string Customer, int Amount, [property: Id(0)] int Hours) : EvolvingOrder(Customer, Amount);

/// <summary>Events whose type this process lacks. The tests change the type's name in the payload, as a rename does.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class EventTypeTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    private static readonly EvolvingOrder Order = new("ada", 42);
    private static readonly EvolvingRushOrder Rush = new("ada", 42, 2);

    private EventCodec Codec => hosts.Default.GetRequiredKeyedService<DurableStreamProvider>("events").Codec;

    private Serializer Serializer => hosts.Default.GetRequiredService<Serializer>();

    [Fact]
    public void Payloads_are_those_of_the_golden_file_and_those_that_release_0_5_0_stored_are_read()
    {
        var own = Codec.Encode([Order])[0].Payload;
        var other = Codec.Encode<EvolvingOrder>([Rush])[0].Payload;

        Golden.Check("payloads-1.txt", Golden.TextOf(own), Golden.TextOf(other));
        Assert.Equal(Order, Serializer.Deserialize<object>(own));
        Assert.Equal(Serializer.SerializeToArray<object>(Rush), other);
        Assert.Equal(Order, Codec.ItemOf<EvolvingOrder>(new(Serializer.SerializeToArray<object>(Order), [])));
    }

    [Fact]
    public void An_event_of_the_streams_own_type_survives_a_rename()
    {
        Assert.Equal(Order, Codec.ItemOf<EvolvingOrder>(Renamed(Order)));
        Assert.Equal(Rush, Codec.ItemOf<EvolvingRushOrder>(Renamed(Rush)));
        Assert.Equal([Order], Codec.ItemOf<List<EvolvingOrder>>(Renamed<List<EvolvingOrder>>([Order])));
    }

    [Fact]
    public void Any_other_unknown_type_is_refused_with_its_name_and_the_remedy()
    {
        Action[] reads =
        [
            () => Codec.ItemOf<EvolvingOrder>(Renamed<EvolvingOrder>(Rush)),
            () => Codec.ItemOf<EvolvingOrder>(Renamed(Rush)),
            () => Codec.ItemOf<EvolvingOrder>(Renamed<object>(Order)),
            () => Codec.ItemOf<object>(Renamed(Order)),
        ];

        Assert.All(reads, static read =>
            Assert.Matches(@"'.*Formerly\w*Order.*lacks.*\[Alias\]", Assert.Throws<UnreadableEventException>(read).Message));
    }

    [Fact]
    public void A_backlog_of_unreadable_events_waits_for_the_poison_timeout_only_once()
    {
        var head = new StreamHead("events:plain:key") { Last = new(1, 1) };
        var page = new Page([new(new(head.Last, 0, 0), new(default, 0, 0), [Examples.Event, Examples.Event])], head.Last);
        var subscription = new Subscription(new(Examples.Cart, 1, default), new());
        var unreadable = new DeliveryReply(DeliveryStatus.Failed) { IsUnreadable = true };

        Assert.Null(FailAt(0));
        subscription.Park(head, FailAt(60)!.Poison);

        Assert.Equal(head.Last, FailAt(61)?.Poison.Position);

        StreamRequest.Park? FailAt(int seconds)
        {
            var now = TimeSpan.FromSeconds(seconds);
            return subscription.Acknowledge(head, subscription.NextBatch(head, page, 1000, static (_, _) => true, now), unreadable, now);
        }
    }

    [Fact]
    public void Any_bytes_have_a_type_name_and_a_text()
    {
        Assert.Matches("EvolvingOrder.* .*ada", Describe(Codec.Encode([Order])[0].Payload));
        Assert.StartsWith("System.Int32 ", Describe(Codec.Encode([7])[0].Payload), StringComparison.Ordinal);
        Assert.StartsWith("null ", Describe(Codec.Encode<string?>([null])[0].Payload), StringComparison.Ordinal);
        var random = new Random((int)(TestSeed.First % int.MaxValue));
        for (var i = 0; i < 3000; i++)
        {
            var payload = Codec.Encode([Order])[0].Payload;
            payload[random.Next(8)] = (byte)random.Next(256);
            Assert.DoesNotContain(EventPayload.TextOf(payload[..random.Next(payload.Length)], 100), char.IsControl);
        }

        static string Describe(byte[] payload) => $"{EventPayload.TypeNameOf(payload)} {EventPayload.TextOf(payload, 100)}";
    }

    private StreamEvent Renamed<T>(T item)
    {
        var text = Encoding.Latin1.GetString(Codec.Encode([item])[0].Payload);
        return new(Encoding.Latin1.GetBytes(text.Replace("Evolving", "Formerly", StringComparison.Ordinal)), []);
    }
}
