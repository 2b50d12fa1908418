using MultiDc.Access;

namespace MultiDc.Consul.Services;

/// <summary>
/// The names of services match in any case of their ASCII letters. But keys keep the spelling of the registration, because rights are on
/// keys.
/// </summary>
internal static class Spellings
{
    private const int MaxSpellings = 16;
    private const int MaxQuestions = 64;

    /// <summary>The instances that a reader gets for a name, out of those of all its spellings.</summary>
    /// <remarks>
    /// With rights, spellings may have different owners, and none may add instances to another's. So the exact one wins, and another one
    /// counts only if it is the only one, and if the exact one has no owner of its own.
    /// </remarks>
    public static IEnumerable<Instance> Choose(IEnumerable<Instance> instances, string name, Rights rights)
    {
        if (!rights.AreEnforced)
        {
            return instances;
        }

        var byName = instances.Where(one => rights.Has(AccessRight.Read, one.Key)).ToLookup(static one => one.Registration.Name);
        return byName.Count == 1 && byName.Single() is var only && only.Key != name
            && !HasOwnOwner(StoredKeys.OfService(name), StoredKeys.OfService(only.Key), rights) ? only : byName[name];
    }

    /// <exception cref="RefusedException">The reader has a right on no spelling of the service.</exception>
    public static void RequireReader(string group, Rights rights)
    {
        if (!StartsOf(group, rights).Any())
        {
            rights.Require(AccessRight.Read, group);
        }
    }

    /// <summary>Finds the prefixes of the spellings that have keys, and that the client may read.</summary>
    public static async Task<(string[] Groups, Rights Rights)> FindAsync(Store store, string name, CancellationToken cancellationToken)
    {
        var (group, rights) = (StoredKeys.OfService(name), await store.FindOwnRightsAsync().ConfigureAwait(false));
        var found = new HashSet<string>();
        for (var open = StartsOf(group, rights).Distinct().ToList(); open.Count > 0 && found.Count < MaxSpellings;)
        {
            var keys = await Task.WhenAll(open.Select(prefix => store.FindFirstKeyAsync(prefix, cancellationToken))).ConfigureAwait(false);
            var next = new List<string>();
            foreach (var (prefix, key) in open.Zip(keys).Where(static one => one.Second is not null))
            {
                // It is the first key. So other spellings can only branch off it with a greater letter.
                var at = prefix.Length;
                for (; at < group.Length; at++)
                {
                    var (forms, taken) =
                        ($"{char.ToUpperInvariant(group[at])}{char.ToLowerInvariant(group[at])}", key!.ElementAtOrDefault(at));
                    next.AddRange(forms.Distinct().Where(form => form > taken).Select(form => key![..at] + form));
                    if (!forms.Contains(taken))
                    {
                        break;
                    }
                }

                _ = at >= group.Length && found.Add(key![..at]);
            }

            open = [.. next.Take(MaxQuestions)];
        }

        return (Rights.Outermost([.. found]), rights);
    }

    // If the silo does not tell, every service that the reader may read can have one.
    private static bool HasOwnOwner(string group, string other, Rights rights) => rights.CaseSensitivePrefixes?.Any(prefix =>
        (prefix.StartsWith(group, StringComparison.Ordinal) || group.StartsWith(prefix, StringComparison.Ordinal))
            && !other.StartsWith(prefix, StringComparison.Ordinal)) ?? rights.Has(AccessRight.Read, group);

    // The readable prefixes with which a spelling can begin.
    private static IEnumerable<string> StartsOf(string group, Rights rights) => rights.Has(AccessRight.Read, StoredKeys.Service)
        ? [StoredKeys.Service]
        : rights.Prefixes.Where(prefix => prefix.StartsWith(StoredKeys.Service, StringComparison.Ordinal)
            && string.Compare(prefix, 0, group, 0, Math.Min(prefix.Length, group.Length), StringComparison.OrdinalIgnoreCase) == 0);
}
