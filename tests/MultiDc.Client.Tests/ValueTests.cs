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

    private MultiDcKeyspace Data => client.Keyspace("default");

    public void Dispose() => router.Dispose();

    [Fact]
    public async Task A_value_is_stored_as_the_json_of_web_applications_and_read_back()
    {
        var cart = new Cart("Ada", [new("tea", 2)]);
        await Data.PutValueAsync("cart/42", cart);
        Assert.Equal("""{"owner":"Ada","lines":[{"item":"tea","count":2}]}""", memory["cart/42"]);
        Assert.Equal(cart.Lines, (await Data.GetValueAsync<Cart>("cart/42"))!.Lines);

        // What others have written by hand.
        await client.PutAsync("default", "cart/43", """{ "Owner": "Bob", "Lines": [], "more": true }""");
        Assert.Equal("Bob", (await Data.GetValueAsync<Cart>("cart/43"))!.Owner);
        Assert.Null(await Data.GetValueAsync<Cart>("cart/44"));
    }

    [Fact]
    public async Task Numbers_are_those_that_are_added_to()
    {
        await Data.PutValueAsync("visits", 41L);
        Assert.Equal("41", memory["visits"]);
        Assert.Equal(41, await Data.GetValueAsync<long>("visits"));
        Assert.Null(await Data.GetValueAsync<long?>("none"));
    }

    [Theory]
    [InlineData("{\"owner\":", "Cart")]
    [InlineData("[1]", "Cart")]
    [InlineData("null", "it is null")]
    [InlineData("", "Cart")]
    public async Task What_is_no_such_value_is_told_with_its_key(string stored, string detail)
    {
        await client.PutAsync("default", "cart/42", stored);
        var exception = await Assert.ThrowsAsync<ValueFormatException>(() => Data.GetValueAsync<Cart>("cart/42"));
        Assert.StartsWith("the value of key 'cart/42' is not a valid Cart: ", exception.Message);
        Assert.Contains(detail, exception.Message);
        Assert.Equal("cart/42"u8.ToArray(), exception.Key.ToArray());
        var entry = Assert.IsType<ReadServed>(await client.GetAsync("default", "cart/42")).Entry!;
        Assert.Equal(exception.Message, Assert.Throws<ValueFormatException>(() => entry.ValueAs<Cart>(client)).Message);
    }

    [Fact]
    public async Task Null_is_no_value()
    {
        await Assert.ThrowsAsync<ArgumentNullException>(() => Data.PutValueAsync<Cart>("k", null!));
        Assert.Empty(memory.Written);
    }

    [Fact]
    public async Task The_json_may_be_source_generated_and_the_serializer_another()
    {
        await Data.PutAsync("cart/42", """{"Owner":"Ada","Lines":[]}""");
        Assert.Equal("Ada", (await Data.GetEntryAsync("cart/42"))!.ValueAs(client, CartJson.Default.Cart).Owner);

        options.ValueSerializer = new JsonValueSerializer(CartJson.Default.Options);
        await Data.PutValueAsync("cart/43", new Cart("Bob", []));
        Assert.Equal("""{"Owner":"Bob","Lines":[]}""", memory["cart/43"]);

        options.ValueSerializer = new Shouting();
        await client.InSession(new()).Keyspace("default").PutValueAsync("word", "hello");
        Assert.Equal("HELLO", memory["word"]);
        Assert.Equal("hello", await Data.GetValueAsync<string>("word"));
        Assert.Equal("hello", Assert.IsType<ReadServed>(await client.GetAsync("default", "word"))
            .Entry!.ValueAs<string>(client));
    }

    [Fact]
    public async Task A_value_may_carry_a_guard()
    {
        await Data.WithGuard(new("order-42", 7)).PutValueAsync("cart/42", new Cart("Ada", []));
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
