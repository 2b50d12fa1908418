using System.Text;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Runtime;
using MultiDc.OrleansStreams.Storage;
using MultiDc.OrleansStreams.Tests.Hosting;
using MultiDc.Seeding;

namespace MultiDc.OrleansStreams.Tests.Formats;

[GenerateSerializer, Alias("EvolvingOrder")]
public record EvolvingOrder([property: Id(0)] string Customer, [property: Id(1)] int Amount);

[GenerateSerializer, Alias("EvolvingRushOrder")]
public sealed record EvolvingRushOrder(string Customer, int Amount, [property: Id(0)] int Hours) : EvolvingOrder(Customer, Amount);

/// <summary>The generated programs have a type of the same name.</summary>
[GenerateSerializer]
public record Payment([property: Id(0)] int Amount);

[GenerateSerializer]
public sealed record Reverse(int Amount) : Payment(Amount);

[GenerateSerializer, Alias("Shop.Chargeback")]
public sealed record Dispute([property: Id(0)] int Amount);

[GenerateSerializer, Alias("Shop.Voucher,Shop")]
public sealed record Coupon([property: Id(0)] int Amount);

[GenerateSerializer, Alias("v2.Receipt")]
public sealed record Receipt([property: Id(0)] int Amount);

[GenerateSerializer]
public sealed record Statement([property: Id(0)] Payment Last);

[GenerateSerializer]
public sealed record NextIssue([property: Id(0)] Payment Last, [property: Id(1)] Payment Added);

[GenerateSerializer]
public sealed record Envelope<T>([property: Id(0)] T Content);

/// <summary>Events whose type this process lacks. The tests change the type's name in the payload, as a rename does.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed class EventTypeTests(UnstartedHosts hosts) : IClassFixture<UnstartedHosts>
{
    private const string Here = "MultiDc.OrleansStreams.Tests.Formats.";
    private const string Elsewhere = "MultiDc.OrleansStreams.Tests.Removed.";

    private static readonly EvolvingOrder Order = new("ada", 42);
    private static readonly EvolvingRushOrder Rush = new("ada", 42, 2);

    private EventCodec Codec => hosts.Default.GetRequiredKeyedService<DurableStreamProvider>("events").Codec;

    [Fact]
    public void The_payloads_of_the_golden_file_are_read_and_new_ones_have_its_second_form()
    {
        var golden = Golden.Read("payloads-1.txt").ToArray();

        Assert.Equal([Order, Rush], golden.Select(payload => Codec.ItemOf<EvolvingOrder>(new(payload, []))));
        Assert.Equal(golden[1], Codec.Encode([Rush])[0].Payload);
    }

    [Theory]
    [InlineData(Here, Elsewhere)]
    [InlineData(",MultiDc.OrleansStreams.Tests", ",MultiDc.OrleansStreams.Gone1")]
    [InlineData("MultiDc.OrleansStreams.Tests", "MultiDc.OrleansStreams.Gone2")]
    public void The_same_name_in_another_namespace_or_assembly_is_the_same_type(string present, string former)
    {
        var payment = new Payment(30);
        var reverse = new Reverse(30);

        Assert.Equal(payment, Codec.ItemOf<Payment>(Stored(payment, present, former)));
        Assert.Equal(reverse, Codec.ItemOf<object>(Stored(reverse, present, former)));
        Assert.Equal(reverse, Codec.ItemOf<Payment>(Stored(reverse, present, former)));
        Assert.Equal(new(reverse), Codec.ItemOf<Statement>(Stored(new Statement(reverse), present, former)));
        Assert.Equal(new(payment), Codec.ItemOf<Envelope<Payment>>(Stored(new Envelope<Payment>(payment), present, former)));
        Assert.Equal([payment, reverse], Codec.ItemOf<List<Payment>>(Stored(new List<Payment> { payment, reverse }, present, former)));
        Assert.Equal([payment, reverse], Codec.ItemOf<Payment[]>(Stored(new[] { payment, reverse }, present, former)));
    }

    [Fact]
    public void An_alias_can_be_the_former_name_with_or_without_its_assembly()
    {
        Assert.Equal(new(30), Codec.ItemOf<Dispute>(StoredAs("Shop.Chargeback,Shop")));
        Assert.Equal(new(30), Codec.ItemOf<Coupon>(StoredAs("Shop.Voucher,Shop")));

        // The name follows its length, which is a variable integer of one byte.
        StreamEvent StoredAs(string name) =>
            Stored(new Receipt(30), $"{(char)((2 * "v2.Receipt".Length) + 1)}v2.Receipt", $"{(char)((2 * name.Length) + 1)}{name}");
    }

    [Fact]
    public void No_other_type_is_read_in_place_of_a_missing_one()
    {
        var reverse = new Reverse(30);
        Action[] reads =
        [
            () => Codec.ItemOf<Payment>(Stored(new Payment(30), "Payment", "Refunds")),
            () => Codec.ItemOf<object>(Stored(new Payment(30), "Payment", "Refunds")),
            () => Codec.ItemOf<Payment>(Stored(reverse, "Reverse", "Refunds")),
            () => Codec.ItemOf<Statement>(Stored(new Statement(reverse), "Reverse", "Refunds")),
            () => Codec.ItemOf<List<Payment>>(Stored(new List<Payment> { new(30) }, "Payment", "Refunds")),
            () => Codec.ItemOf<List<Payment>>(Stored(new List<Payment> { new(30), reverse }, "Reverse", "Refunds")),
            () => Codec.ItemOf<EvolvingOrder>(Stored(Order, "EvolvingOrder", "StoredRefunds")),
        ];

        Assert.All(reads, static read =>
            Assert.Matches(@"lacks '[\w.]*Refunds'.*\[Alias\]", Assert.Throws<UnreadableEventException>(read).Message));
        Assert.Throws<UnreadableEventException>(() => Codec.ItemOf<object>(Stored(new Payment(30), Here, Elsewhere)));
        Assert.Throws<UnreadableEventException>(() => Codec.ItemOf<Receipt>(Stored(new Receipt(30), "v2.", "v1.")));
        Assert.Throws<UnreadableEventException>(() => Codec.ItemOf<Receipt>(Codec.Encode([new Payment(30)])[0]));
    }

    [Fact]
    public void A_missing_type_in_a_new_member_is_skipped_with_that_member()
    {
        var newer = Stored(new NextIssue(new(30), new Reverse(5)), "Reverse", "Refunds");

        Assert.Equal(new(new Payment(30)), Codec.ItemOf<Statement>(Replace(newer, nameof(NextIssue), nameof(Statement))));
    }

    [Fact]
    public void A_backlog_of_unreadable_events_waits_for_the_poison_timeout_only_once()
    {
        var head = new StreamHead("events:plain:key") { Last = new(1, 1) };
        var page = new Page([new(new(head.Last, 0, 0), new(default, 0, 0), [Examples.Event, Examples.Event])], head.Last);
        var subscription = new Subscription(new(Examples.Cart, 1, default), new() { ParkPoisonEvents = true });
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

    // A name is stored with its length, so both texts must have the same.
    private static StreamEvent Replace(StreamEvent stored, string present, string former)
    {
        var text = Encoding.Latin1.GetString(stored.Payload);
        Assert.Contains(present, text, StringComparison.Ordinal);
        return new(Encoding.Latin1.GetBytes(text.Replace(present, former, StringComparison.Ordinal)), []);
    }

    private StreamEvent Stored<T>(T item, string present, string former) => Replace(Codec.Encode([item])[0], present, former);
}
