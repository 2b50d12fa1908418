using MultiDc.Raft;

namespace MultiDc.Trials.Bench;

/// <summary>Chooses among the keys 0 to n - 1.</summary>
internal abstract class KeyChooser
{
    public static KeyChooser Of(KeyDistribution distribution, int keys) => distribution == KeyDistribution.Uniform ? new UniformKeys(keys) : new ScrambledZipfianKeys(keys);

    public abstract int Next(IRandomSource random);
}

/// <summary>Chooses all keys equally often.</summary>
internal sealed class UniformKeys(int keys) : KeyChooser
{
    public override int Next(IRandomSource random) => random.Next(0, keys);
}

/// <summary>
/// YCSB's ScrambledZipfianGenerator. It draws ranks of a zipfian distribution over ten billion items, and hashes them to the keys. So the
/// most popular keys are anywhere, and their share does not depend on the number of keys.
/// </summary>
internal sealed class ScrambledZipfianKeys(int keys) : KeyChooser
{
    private const long Items = 10_000_000_000;

    /// <summary>The sum of 1/i^0.99 over all these items. It would take minutes to compute, so this is the constant of YCSB.</summary>
    private const double ZetaOfItems = 26.46902820178302;

    private static readonly ZipfianRanks Ranks = new(Items, ZetaOfItems);

    public override int Next(IRandomSource random) => (int)(FowlerNollVo(Ranks.Next(random)) % keys);

    /// <summary>The absolute value of the FNV-1a hash of the eight bytes, like Utils.hash of YCSB.</summary>
    public static long FowlerNollVo(long value)
    {
        const ulong offsetBasis = 0xCBF29CE484222325, prime = 1_099_511_628_211;
        var hash = offsetBasis;
        for (var i = 0; i < sizeof(long); i++)
        {
            hash = (hash ^ (byte)(value >> (8 * i))) * prime;
        }

        // The smallest number has no absolute value. It becomes 0 instead of an exception.
        return (long)hash is var signed and not long.MinValue ? Math.Abs(signed) : 0;
    }
}

/// <summary>
/// Draws ranks from 0; lower ranks are more frequent. The generator of Gray et al., "Quickly generating billion-record synthetic databases"
/// (SIGMOD 1994), as in YCSB.
/// </summary>
internal sealed class ZipfianRanks
{
    /// <summary>The exponent, as in YCSB.</summary>
    public const double Theta = 0.99;

    private const double Alpha = 1 / (1 - Theta);

    private readonly long items;
    private readonly double zeta;
    private readonly double eta;
    private readonly double secondBound = 1 + Math.Pow(0.5, Theta);

    /// <param name="items">The number of ranks, at least two.</param>
    /// <param name="zeta">The sum of 1/i^theta over all ranks.</param>
    public ZipfianRanks(long items, double zeta)
    {
        this.items = items;
        this.zeta = zeta;
        eta = (1 - Math.Pow(2.0 / items, 1 - Theta)) / (1 - (Zeta(2) / zeta));
    }

    public static double Zeta(int items)
    {
        var sum = 0.0;
        for (var i = 1; i <= items; i++)
        {
            sum += 1 / Math.Pow(i, Theta);
        }

        return sum;
    }

    public long Next(IRandomSource random)
    {
        var u = random.NextDouble();
        var uz = u * zeta;
        return uz < 1 ? 0
            : uz < secondBound ? 1
            : Math.Min(items - 1, (long)(items * Math.Pow((eta * u) - eta + 1, Alpha)));
    }
}

internal static class RandomFractions
{
    private const int HighBits = 26;
    private const int LowBits = 27;

    /// <summary>Returns a number from 0 to less than 1. All 53 bits of the fraction are random.</summary>
    public static double NextDouble(this IRandomSource random) =>
        (((long)random.Next(0, 1 << HighBits) << LowBits) | (uint)random.Next(0, 1 << LowBits)) / (double)(1L << (HighBits + LowBits));
}
