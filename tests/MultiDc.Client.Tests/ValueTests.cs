using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>Values of .NET types.</summary>
public sealed partial class ValueTests : IDisposable
{
    private readonly MemoryWorld memory = new();
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly MultiDcClientOptions options = new();
    private readonly IMultiDcClient client;

    public ValueTests()
    {
        var ring = RingSnapshot.Empty.WithKeyspace(new("default", 4, [A, B, C]));
        memory.World.Ring = _ => Task.FromResult<RingSnapshot?>(ring);
        router = new(memory.World, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(memory.World, new(memory.World, time, NullLogger<RingCache>.Instance), router, options, time,
            static () => 0.5);
    }

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task A_value_is_stored_as_the_json_of_web_applications_and_read_back()
    {
        var cart = new Cart("Ada", [new("tea", 2)]);
        Assert.IsType<Applied>(await client.PutValueAsync("default", "cart/42", cart));
        Assert.Equal("""{"owner":"Ada","lines":[{"item":"tea","count":2}]}""", memory["cart/42"]);
        Assert.Equal(cart.Lines, (await client.GetValueAsync<Cart>("default", "cart/42")).Entry!.Value.Lines);

        // What others have written by hand.
        await client.PutAsync("default", "cart/43", """{ "Owner": "Bob", "Lines": [], "more": true }""");
        Assert.Equal("Bob", (await client.GetValueAsync<Cart>("default", "cart/43", ReadLevel.Linearizable)).Entry!.Value.Owner);
        Assert.True((await client.GetValueAsync<Cart>("default", "cart/44")).IsAbsent);
    }

    [Fact]
    public async Task Numbers_are_those_that_are_added_to()
    {
        await client.PutValueAsync("default", "visits", 41L);
        Assert.Equal("41", memory["visits"]);
        Assert.Equal(41, (await client.GetValueAsync<long>("default", "visits")).Entry!.Value);
        Assert.Null((await client.GetValueAsync<long>("default", "none")).Entry);
    }

    [Fact]
    public async Task A_value_is_exchanged_only_if_it_is_the_one_that_was_read()
    {
        // Spaces and order are none that the serializer would write.
        await client.PutAsync("default", "cart/42", """{ "lines": [], "owner": "Ada" }""");
        var read = await client.GetValueAsync<Cart>("default", "cart/42");
        Assert.IsType<Applied>(
            await client.CompareAndSetValueAsync("default", "cart/42", read.Entry, read.Entry!.Value with { Owner = "Bob" }));
        var late = Assert.IsType<Rejected>(
            await client.CompareAndSetValueAsync("default", "cart/42", read.Entry, read.Entry.Value with { Owner = "Eve" }));
        Assert.Equal(RejectionReason.PreconditionFailed, late.Reason);
        Assert.Equal("""{"owner":"Bob","lines":[]}""", memory["cart/42"]);

        Assert.IsType<Rejected>(await client.CompareAndSetValueAsync("default", "cart/42", null, new Cart("Eve", [])));
        Assert.IsType<Applied>(await client.CompareAndSetValueAsync("default", "cart/new", null, new Cart("Eve", [])));
    }

    [Theory]
    [InlineData("{\"owner\":", "Cart")]
    [InlineData("[1]", "Cart")]
    [InlineData("null", "it is null")]
    [InlineData("", "Cart")]
    public async Task What_is_no_such_value_is_told_with_its_key(string stored, string detail)
    {
        await client.PutAsync("default", "cart/42", stored);
        var exception = await Assert.ThrowsAsync<ValueFormatException>(() => client.GetValueAsync<Cart>("default", "cart/42"));
        Assert.StartsWith("the value of key 'cart/42' is not a valid Cart: ", exception.Message);
        Assert.Contains(detail, exception.Message);
        Assert.Equal("cart/42"u8.ToArray(), exception.Key.ToArray());
        var entry = Assert.IsType<ReadServed>(await client.GetAsync("default", "cart/42")).Entry!;
        Assert.Equal(exception.Message, Assert.Throws<ValueFormatException>(() => entry.ValueAs<Cart>(client)).Message);
    }

    [Fact]
    public async Task What_cannot_be_read_is_refused_as_ever_and_null_is_no_value()
    {
        var read = await client.GetValueAsync<Cart>("nowhere", "k");
        Assert.Equal(RejectionReason.UnknownKeyspace, read.Rejection?.Reason);
        Assert.False(read.IsAbsent);
        await Assert.ThrowsAsync<ArgumentNullException>(() => client.PutValueAsync<Cart>("default", "k", null!));
        Assert.Empty(memory.Written);
    }

    [Fact]
    public async Task The_json_may_be_source_generated_and_the_serializer_another()
    {
        await client.PutValueAsync("default", "cart/42", new Cart("Ada", []), json: CartJson.Default.Cart);
        Assert.Equal("""{"Owner":"Ada","Lines":[]}""", memory["cart/42"]);
        Assert.Equal("Ada", (await client.GetValueAsync("default", "cart/42", json: CartJson.Default.Cart)).Entry!.Value.Owner);

        options.ValueSerializer = new JsonValueSerializer(CartJson.Default.Options);
        await client.PutValueAsync("default", "cart/43", new Cart("Bob", []));
        Assert.Equal("""{"Owner":"Bob","Lines":[]}""", memory["cart/43"]);

        options.ValueSerializer = new Shouting();
        await client.InSession(new()).PutValueAsync("default", "word", "hello");
        Assert.Equal("HELLO", memory["word"]);
        Assert.Equal("hello", (await client.GetValueAsync<string>("default", "word")).Entry!.Value);
        Assert.Equal("hello", Assert.IsType<ReadServed>(await client.GetAsync("default", "word"))
            .Entry!.ValueAs<string>(client));
    }

    [Fact]
    public async Task A_value_may_carry_a_guard()
    {
        await client.PutValueAsync("default", "cart/42", new Cart("Ada", []), guard: new("order-42", 7));
        Assert.Equal(new Guard("order-42", 7), Assert.Single(memory.Written).Guard);
    }

    internal sealed record Cart(string Owner, IReadOnlyList<Line> Lines);

    internal sealed record Line(string Item, int Count);

    [JsonSerializable(typeof(Cart))]
    private sealed partial class CartJson : JsonSerializerContext;

    private sealed class Shouting : IValueSerializer
    {
        public ReadOnlyMemory<byte> Serialize<T>(T value) => System.Text.Encoding.UTF8.GetBytes(value!.ToString()!.ToUpperInvariant());

        public T? Deserialize<T>(ReadOnlyMemory<byte> bytes) =>
            (T)(object)System.Text.Encoding.UTF8.GetString(bytes.Span).ToLowerInvariant();
    }
}
