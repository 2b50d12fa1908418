using MultiDc.Access;

namespace MultiDc.Consul.Services;

/// <summary>
/// The names of services match in any case of their ASCII letters. But keys keep the spelling of the registration, because rights are on
/// keys.
/// </summary>
internal static class Spellings
{
    private const int MaxSpellings = 16;

    /// <summary>The instances that a reader gets for a name, out of those of all its spellings.</summary>
    /// <remarks>
    /// With rights, spellings may have different owners, and none may add instances to another's. So the exact one wins, and another one
    /// counts only if it is the only one.
    /// </remarks>
    public static IEnumerable<Instance> Choose(IEnumerable<Instance> instances, string name, Rights rights)
    {
        if (!rights.AreEnforced)
        {
            return instances;
        }

        var byName = instances.Where(one => rights.Has(AccessRight.Read, one.Key)).ToLookup(static one => one.Registration.Name);
        return byName.Count == 1 ? byName.Single() : byName[name];
    }

    /// <exception cref="RefusedException">The reader has a right on no spelling of the service.</exception>
    public static void RequireReader(string group, Rights rights)
    {
        if (!StartsOf(group, rights).Any())
        {
            rights.Require(AccessRight.Read, group);
        }
    }

    /// <summary>Finds the prefixes of the spellings that have keys, and that the client may read. It asks letter by letter.</summary>
    public static async Task<(string[] Groups, Rights Rights)> FindAsync(Store store, string name, CancellationToken cancellationToken)
    {
        var (group, rights) = (StoredKeys.OfService(name), await store.FindOwnRightsAsync().ConfigureAwait(false));
        var open = new Stack<(string Prefix, string Key)>(StartsOf(group, rights).Distinct().Select(static start => (start, "")));
        var found = new HashSet<string>();
        while (found.Count < MaxSpellings && open.TryPop(out var next))
        {
            var key = next.Key.StartsWith(next.Prefix, StringComparison.Ordinal) ? next.Key
                : await store.FindFirstKeyAsync(next.Prefix, cancellationToken).ConfigureAwait(false);
            if (key is not null && next.Prefix.Length >= group.Length)
            {
                found.Add(next.Prefix);
            }
            else if (key is not null)
            {
                var letter = group[next.Prefix.Length];
                foreach (var form in $"{char.ToUpperInvariant(letter)}{char.ToLowerInvariant(letter)}".Distinct())
                {
                    open.Push((next.Prefix + form, key));
                }
            }
        }

        return (Rights.Outermost([.. found]), rights);
    }

    // The readable prefixes with which a spelling can begin.
    private static IEnumerable<string> StartsOf(string group, Rights rights) => rights.Has(AccessRight.Read, StoredKeys.Service)
        ? [StoredKeys.Service]
        : rights.Prefixes.Where(prefix => prefix.StartsWith(StoredKeys.Service, StringComparison.Ordinal)
            && string.Compare(prefix, 0, group, 0, Math.Min(prefix.Length, group.Length), StringComparison.OrdinalIgnoreCase) == 0);
}
