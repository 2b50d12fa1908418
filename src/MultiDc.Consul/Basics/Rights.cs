using MultiDc.Access;

namespace MultiDc.Consul.Basics;

/// <summary>What a visitor may do in the keyspace. The process's own client may do more, so every route must ask. Pure.</summary>
/// <param name="user">The user. Empty if rights are not enforced.</param>
/// <param name="roles">His prefixes, with the right on each.</param>
internal sealed class Rights(string user, IReadOnlyList<(string Prefix, AccessRight Right)> roles)
{
    public static Rights OfAnybody { get; } = new("", [("", AccessRight.Admin)]);

    public string User => user;

    public bool AreEnforced => user.Length > 0;

    public IEnumerable<string> Prefixes => roles.Select(static role => role.Prefix);

    /// <summary>See <see cref="CallerReport.CaseSensitiveRoles"/>.</summary>
    public string[]? CaseSensitivePrefixes { get; init; } = [];

    private IReadOnlyList<(string Prefix, AccessRight Right)> Roles => roles;

    public static Rights Of(CallerReport report, string keyspace)
    {
        return new(report.User, report.IsAdministrator ? [("", AccessRight.Admin)] : In(report.Roles))
        {
            CaseSensitivePrefixes = report.CaseSensitiveRoles is { } told ? [.. In(told).Select(static role => role.Prefix)] : null,
        };

        (string Prefix, AccessRight Right)[] In(IEnumerable<AccessRole> all) =>
        [
            .. all.Where(role => role.Keyspace == keyspace || role.Keyspace == AccessRole.AllKeyspaces)
                .Select(static role => (role.Prefix, role.Right)),
        ];
    }

    /// <summary>True if he has the right on a stored key, or on all keys with that prefix.</summary>
    public bool Has(AccessRight right, string key) =>
        roles.Any(role => role.Right >= right && key.StartsWith(role.Prefix, StringComparison.Ordinal));

    public bool AreSameAs(Rights other) => user == other.User && roles.SequenceEqual(other.Roles);

    public bool HasSome(AccessRight right) => roles.Any(role => role.Right >= right);

    public void Require(AccessRight right, string key)
    {
        if (!Has(right, key))
        {
            throw Lacks(right, key);
        }
    }

    /// <summary>The parts of a prefix that he may read. They do not overlap, and come in the order of their bytes.</summary>
    /// <exception cref="RefusedException">There is none.</exception>
    public string[] Narrow(string prefix)
    {
        string[] within = Has(AccessRight.Read, prefix) ? [prefix]
            : [.. Prefixes.Where(one => one.StartsWith(prefix, StringComparison.Ordinal))];
        return within.Length == 0 ? throw Lacks(AccessRight.Read, prefix) : Outermost(within);
    }

    /// <summary>The prefixes that lie within no other, in the order of their bytes.</summary>
    public static string[] Outermost(string[] all) => all.Length < 2 ? all :
    [
        .. all.Distinct().Where(one => !all.Any(other => other.Length < one.Length && one.StartsWith(other, StringComparison.Ordinal)))
            .OrderBy(static one => Convert.ToHexString(StoredKeys.Bytes(one)), StringComparer.Ordinal),
    ];

    private RefusedException Lacks(AccessRight right, string key) =>
        RefusedException.Denied($"user '{user}' may not {(right == AccessRight.Read ? "read" : "write")} '{key}'");
}
