using System.Globalization;
using System.Text;
using MultiDc.Raft;

namespace MultiDc.Trials.Bench;

/// <summary>Keys and values. They are created in advance, so that this does not count as part of the measurement.</summary>
internal sealed class BenchData
{
    /// <summary>The prefix of all keys.</summary>
    public const string Prefix = "bench/";

    public static readonly ReadOnlyMemory<byte> PrefixBytes = Encoding.ASCII.GetBytes(Prefix);

    public const int KeyBytes = 16;

    private const int SpareBytes = 64 * 1024;

    // All in one array: millions of small ones would take seconds to create, and slow the garbage collector.
    private readonly byte[] keys;
    private readonly byte[] noise;
    private readonly int valueBytes;

    public BenchData(int keys, int valueBytes, ulong seed)
    {
        this.keys = new byte[keys * KeyBytes];
        for (var number = 0; number < keys; number++)
        {
            var key = this.keys.AsSpan(number * KeyBytes, KeyBytes);
            PrefixBytes.Span.CopyTo(key);
            number.TryFormat(key[Prefix.Length..], out _, "D10", CultureInfo.InvariantCulture);
        }

        this.valueBytes = valueBytes;
        noise = new byte[valueBytes + SpareBytes];
        var random = new SeededRandomSource(seed);
        for (var i = 0; i < noise.Length; i++)
        {
            noise[i] = (byte)random.Next(0, 256);
        }
    }

    public ReadOnlyMemory<byte> Key(int number) => keys.AsMemory(number * KeyBytes, KeyBytes);

    /// <summary>Creates a key that was not loaded: number <paramref name="count"/> of a client.</summary>
    public static ReadOnlyMemory<byte> NewKey(int client, long count) => Encoding.ASCII.GetBytes($"{Prefix}{client:000000}-{count:0000000000}");

    /// <summary>Returns a random value, which cannot be compressed.</summary>
    public ReadOnlyMemory<byte> Value(IRandomSource random) => noise.AsMemory(random.Next(0, SpareBytes), valueBytes);
}
