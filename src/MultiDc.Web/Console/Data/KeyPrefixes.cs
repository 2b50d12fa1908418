namespace MultiDc.Web.Console.Data;

/// <summary>Prefixes and folders of keys. Pure.</summary>
internal static class KeyPrefixes
{
    /// <summary>Those that lie in no other one, in the order of their bytes.</summary>
    public static List<byte[]> Outermost(IEnumerable<byte[]> prefixes)
    {
        var found = new List<byte[]>();
        foreach (var prefix in prefixes.Order(Comparer<byte[]>.Create(static (x, y) => x.AsSpan().SequenceCompareTo(y))))
        {
            if (found is not [.., var last] || !prefix.AsSpan().StartsWith(last))
            {
                found.Add(prefix);
            }
        }

        return found;
    }

    /// <summary>The parts of a prefix that lie in the allowed ones.</summary>
    public static List<byte[]> Narrow(byte[] prefix, IEnumerable<byte[]> allowed) => Outermost(allowed
        .Select(one => prefix.AsSpan().StartsWith(one) ? prefix : one).Where(one => one.AsSpan().StartsWith(prefix)));

    /// <summary>The key up to its first <c>/</c> after the prefix. Null if it has none.</summary>
    public static byte[]? FolderOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> prefix) =>
        key.StartsWith(prefix) && key[prefix.Length..].IndexOf((byte)'/') is >= 0 and var at ? key[..(prefix.Length + at + 1)].ToArray()
        : null;

    /// <summary>The greatest key that can have the prefix.</summary>
    public static byte[] LastOf(byte[] prefix) =>
        [.. prefix, .. Enumerable.Repeat(byte.MaxValue, Math.Max(0, KeyLimits.MaxKeyBytes - prefix.Length))];
}
