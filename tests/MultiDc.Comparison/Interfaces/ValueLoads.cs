using System.Security.Cryptography;

namespace MultiDc.Comparison.Interfaces;

/// <summary>An interface that stores bytes under keys.</summary>
/// <param name="Name">Its system's name in the table.</param>
/// <param name="PutAsync">Ends when two servers have flushed the value.</param>
/// <param name="GetAsync">Returns no bytes if the key is absent.</param>
internal sealed record ValueStore(
    string Name, Func<string, ReadOnlyMemory<byte>, Task> PutAsync, Func<string, Task<ReadOnlyMemory<byte>>> GetAsync);

/// <summary>Puts and gets of one size. Each caller has its own keys, so every get must return the last value that was put.</summary>
internal sealed class ValueLoads(ValueStore store, string name, int bytes, int callers)
{
    private const int KeysOfCaller = 4;
    private const int DifferentValues = 1 << 20;

    private readonly byte[] noise = RandomNumberGenerator.GetBytes(bytes + DifferentValues);
    private readonly string[] keys = [.. Enumerable.Range(0, callers * KeysOfCaller).Select(key => $"{name}/{bytes}/{key}")];
    private readonly int[] offsets = new int[callers * KeysOfCaller];

    /// <summary>A small and a large size.</summary>
    public static IReadOnlyList<int> Sizes { get; } = [256, 64_000];

    public static string Describe(int bytes) => bytes < 1000 ? $"{bytes} B" : $"{bytes / 1000} kB";

    /// <summary>Fills the stores, and returns puts and gets of both sizes for each.</summary>
    /// <param name="title">Names the interface in the table.</param>
    /// <param name="callers">The number of concurrent callers.</param>
    /// <param name="stores">The systems.</param>
    public static async Task<List<Load>> PrepareAsync(string title, int callers, params ValueStore[] stores)
    {
        List<Load> loads = [];
        foreach (var bytes in Sizes)
        {
            foreach (var store in stores)
            {
                var values = new ValueLoads(store, title.Replace(' ', '-'), bytes, callers);
                await values.ForEachKeyAsync(values.PutAsync);
                var puts = Load.OfCallers(new($"{title}: put", Describe(bytes)), store.Name, callers, one => values.PutAsync(KeyOf(one)));
                loads.Add(puts with { VerifyAsync = () => values.ForEachKeyAsync(values.GetAsync) });
                loads.Add(Load.OfCallers(new($"{title}: get", Describe(bytes)), store.Name, callers, one => values.GetAsync(KeyOf(one))));
            }
        }

        return loads;
    }

    private static int KeyOf(int caller) => (caller * KeysOfCaller) + Random.Shared.Next(KeysOfCaller);

    private Task ForEachKeyAsync(Func<int, Task> action) => Load.ForEachAsync(callers, async caller =>
    {
        foreach (var key in Enumerable.Range(caller * KeysOfCaller, KeysOfCaller))
        {
            await action(key);
        }
    });

    private Task PutAsync(int key)
    {
        offsets[key] = Random.Shared.Next(DifferentValues);
        return store.PutAsync(keys[key], noise.AsMemory(offsets[key], bytes));
    }

    private async Task GetAsync(int key)
    {
        var value = await store.GetAsync(keys[key]);
        Load.Require(value.Span.SequenceEqual(noise.AsSpan(offsets[key], bytes)), "a get has not returned the last value that was put");
    }
}
