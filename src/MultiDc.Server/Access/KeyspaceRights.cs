using System.Text;
using MultiDc.Access;

namespace MultiDc.Server.Access;

/// <summary>What a user may do in one keyspace. Pure. Every silo decides by it, for every key.</summary>
internal sealed class KeyspaceRights
{
    // If the name of a lock has no {tag}, its key has the whole name in braces.
    private static readonly byte[][] LockPrefixes = ["multidc.lock/"u8.ToArray(), "multidc.semaphore/"u8.ToArray()];

    private readonly (byte[] Prefix, string Text, AccessRight Right)[] grants;

    /// <param name="roles">The roles of the user that apply to the keyspace.</param>
    public KeyspaceRights(IEnumerable<AccessRole> roles) =>
        grants = [.. roles.Select(static role => (Encoding.UTF8.GetBytes(role.Prefix), role.Prefix, role.Right))
            .OrderBy(static grant => grant.Item1.Length)];

    /// <summary>The rights of those who may do everything.</summary>
    public static KeyspaceRights All { get; } = new([new(AccessRole.Everybody, AccessRole.AllKeyspaces, "", AccessRight.Admin)]);

    /// <summary>No rights.</summary>
    public static KeyspaceRights None { get; } = new([]);

    /// <summary>The prefixes that the user may read. They can overlap.</summary>
    public IEnumerable<byte[]> Prefixes => grants.Select(static grant => grant.Prefix);

    /// <summary>True if the user has the right for the whole keyspace.</summary>
    public bool Has(AccessRight right) => Covers(right, []);

    /// <summary>True if the user has the right for at least a part of the keyspace.</summary>
    public bool HasSome(AccessRight right) => Array.Exists(grants, grant => grant.Right >= right);

    /// <summary>True if one role gives the right for a key, or for all keys with a prefix.</summary>
    /// <param name="right">The right.</param>
    /// <param name="key">The key or prefix. The name of a guard counts as a key too.</param>
    public bool Covers(AccessRight right, ReadOnlySpan<byte> key)
    {
        foreach (var (prefix, _, given) in grants)
        {
            if (given >= right && (key.StartsWith(prefix) || CoversLock(prefix, key)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The prefixes for which the user has the right, for messages. Null if there are none.</summary>
    public string? DescribePrefixes(AccessRight right)
    {
        const int mostNamed = 5;
        var prefixes = grants.Where(grant => grant.Right >= right).Select(static grant => $"'{grant.Text}'").Distinct().ToArray();
        return prefixes.Length == 0 ? null
            : string.Join(", ", prefixes.Take(mostNamed)) + (prefixes.Length > mostNamed ? $" and {prefixes.Length - mostNamed} more" : "");
    }

    private static bool CoversLock(byte[] prefix, ReadOnlySpan<byte> key)
    {
        foreach (var lockPrefix in LockPrefixes)
        {
            if (key.StartsWith(lockPrefix))
            {
                var name = key[lockPrefix.Length..];
                return name.StartsWith(prefix) || (name.Length > 0 && name[0] == (byte)'{' && name[1..].StartsWith(prefix));
            }
        }

        return false;
    }
}
