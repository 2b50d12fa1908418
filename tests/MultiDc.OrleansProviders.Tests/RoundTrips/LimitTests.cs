using System.Text;

namespace MultiDc.OrleansProviders.Tests.RoundTrips;

/// <summary>A state that is too deep or too large is refused before the work that grows with it.</summary>
[Trait("Tier", "quick")]
public sealed class LimitTests : StoredStateTests
{
    private const int Limit = 16 * 1024 * 1024;

    [Theory]
    [InlineData(GrainStateFormat.Json)]
    [InlineData(GrainStateFormat.Binary)]
    public async Task A_long_chain_of_records_is_refused_without_their_methods(GrainStateFormat format)
    {
        var silo = SiloWith(options => options.StateFormat = format);
        var chain = Enumerable.Range(0, 1_000_000).Aggregate(new Edit(null, 0), static (previous, number) => new(previous, number));
        await RequireRefusalAsync(silo, chain, "nested too deeply");
        await RequireRefusalAsync(silo, new Positional<int, (Edit, int)>(1, (chain, 1)), "nested too deeply");
        await RequireRefusalAsync(silo, new Hiding<Edit>(chain), "nested too deeply");
    }

    [Theory]
    [InlineData(GrainStateFormat.Json)]
    [InlineData(GrainStateFormat.Binary)]
    public async Task A_cycle_is_stored_without_comparing_or_printing_its_objects(GrainStateFormat format)
    {
        var ring = new Touchy { Next = new() };
        ring.Next.Next = ring;
        var read = await RoundTripAsync(SiloWith(options => options.StateFormat = format), ring);
        Assert.True(ReferenceEquals(read, read.Next!.Next));
        Assert.Equal(0, Touchy.Calls);
    }

    [Fact]
    public async Task A_record_that_is_a_key_is_not_printed()
    {
        var read = await RoundTripAsync(Json, new Dictionary<Key, int> { [new(new())] = 1 });
        Assert.Equal((1, 0), (read.Values.Single(), Key.Prints));
    }

    [Theory]
    [InlineData(GrainStateFormat.Json)]
    [InlineData(GrainStateFormat.Binary)]
    public async Task The_memory_for_a_refusal_does_not_grow_with_the_state(GrainStateFormat format)
    {
        var silo = SiloWith(options => options.StateFormat = format);
        var bytes = new byte[12 * Limit];
        List<byte[]> pieces = [.. Enumerable.Range(0, 192).Select(static _ => new byte[Limit / 16])];
        await RequireBoundedRefusalAsync(silo, pieces);
        await RequireBoundedRefusalAsync(silo, new Positional<int, byte[]>(1, bytes));
        await RequireBoundedRefusalAsync(silo, new Positional<int, ReadOnlyMemory<byte>>(1, bytes));
        await RequireBoundedRefusalAsync(silo, new Hiding<List<byte[]>>(pieces));
        await RequireBoundedRefusalAsync(silo, new Hiding<StringBuilder>(new StringBuilder().Append('a', 6 * Limit)));
        await RequireBoundedRefusalAsync(silo, new List<string> { new('\n', 6 * Limit) });
    }

    // A refusal does not await anything, so it runs on this thread.
    private async Task RequireBoundedRefusalAsync<T>(IServiceProvider silo, T state)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var write = silo.Storage().WriteStateAsync("large", Given.Ada, new GrainState<T>(state));
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => write);
        Assert.Contains($"at most {Limit}", refusal.Message, StringComparison.Ordinal);
        Assert.True(allocated < 8 * Limit, $"{typeof(T)} allocated {allocated} bytes.");
        Assert.Empty(await KeysAsync());
    }

    private async Task RequireRefusalAsync<T>(IServiceProvider silo, T state, string reason)
    {
        var refusal = await Assert.ThrowsAsync<MultiDcRejectedException>(() => RoundTripAsync(silo, state));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [GenerateSerializer]
    internal sealed record Edit(Edit? Previous, int Number);

    internal sealed record Key(Key.Part Content)
    {
        public static int Prints { get; private set; }

        internal sealed record Part
        {
            public override string ToString() => $"{++Prints}";
        }
    }

    internal sealed class Hiding<T>(T? hidden)
        where T : class
    {
        public Hiding()
            : this(null)
        {
        }

        public string Name { get; set; } = "";

        public T? Reveal() => hidden;
    }

    [GenerateSerializer]
    internal sealed class Touchy
    {
        public static int Calls { get; private set; }

        [Id(0)]
        public Touchy? Next { get; set; }

        public override bool Equals(object? obj) => ++Calls < 0;

        public override int GetHashCode() => ++Calls;

        public override string ToString() => $"{++Calls}";
    }
}
