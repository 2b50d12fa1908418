using System.Collections.Frozen;
using System.Collections.Immutable;
using MultiDc.Access;
using MultiDc.Grains;

namespace MultiDc.Server.Access;

/// <summary>Answers what each user may do. Pure: it follows from the record of rights and the silo's configuration.</summary>
internal sealed class AccessPolicy
{
    private readonly FrozenSet<string> administrators;
    private readonly FrozenDictionary<string, UserRights> users;
    private readonly UserRights everybody;
    private readonly Lazy<AccessRole[]> caseSensitive;

    /// <param name="administrators">The users who may do everything.</param>
    /// <param name="record">The roles of the others.</param>
    public AccessPolicy(IEnumerable<string> administrators, AccessRecord record)
    {
        this.administrators = administrators.ToFrozenSet(StringComparer.Ordinal);
        Record = record;
        caseSensitive = new(FindCaseSensitiveRoles);
        AccessRole[] all = [.. record.Roles.Where(static role => role.User == AccessRole.Everybody)];
        everybody = new(all);
        users = record.Roles.GroupBy(static role => role.User, StringComparer.Ordinal)
            .ToFrozenDictionary(static user => user.Key, user => new UserRights([.. user, .. all]), StringComparer.Ordinal);
    }

    /// <summary>The roles.</summary>
    public AccessRecord Record { get; }

    /// <summary>True if the user may do everything, whatever his roles are.</summary>
    public bool IsAdministrator(string user) => administrators.Contains(user);

    /// <summary>What a user may do in a keyspace.</summary>
    /// <param name="user">The user.</param>
    /// <param name="keyspace">The keyspace. <see cref="AccessRole.AllKeyspaces"/>: what concerns no single keyspace.</param>
    public KeyspaceRights RightsOf(string user, string keyspace) =>
        IsAdministrator(user) ? KeyspaceRights.All : (users.GetValueOrDefault(user) ?? everybody).In(keyspace);

    /// <summary>The roles that apply to a user.</summary>
    public ImmutableArray<AccessRole> RolesOf(string user) =>
        [.. Record.Roles.Where(role => role.User == user || role.User == AccessRole.Everybody)];

    /// <summary>What a user is told of his rights.</summary>
    public CallerReport Describe(AccessMode mode, string user, bool isSilo = false)
    {
        var (isAdministrator, roles) = (isSilo || IsAdministrator(user), isSilo ? [] : RolesOf(user));
        return new(mode, user, isAdministrator, TimeSpan.Zero, roles)
        {
            CaseSensitiveRoles = Array.FindAll(caseSensitive.Value, one => isAdministrator || roles.Any(own => Overlap(own, one))),
        };
    }

    private static bool Overlap(AccessRole one, AccessRole other) =>
        (one.Prefix.StartsWith(other.Prefix, StringComparison.Ordinal) || other.Prefix.StartsWith(one.Prefix, StringComparison.Ordinal))
        && (one.Keyspace == other.Keyspace || one.Keyspace == AccessRole.AllKeyspaces || other.Keyspace == AccessRole.AllKeyspaces);

    private AccessRole[] FindCaseSensitiveRoles() =>
    [
        .. Record.Roles.Where(static role => role.Right >= AccessRight.Write)
            .GroupBy(static role => (role.User, role.Keyspace, role.Prefix.ToUpperInvariant())).Where(static same => same.Count() == 1)
            .Select(static same => same.Single() with { User = "" }).Distinct(),
    ];

    private sealed class UserRights(AccessRole[] roles)
    {
        private readonly FrozenDictionary<string, KeyspaceRights> named = roles.Select(static role => role.Keyspace).Distinct()
            .ToFrozenDictionary(
                static keyspace => keyspace,
                keyspace => new KeyspaceRights(roles.Where(role => role.Keyspace == keyspace || role.Keyspace == AccessRole.AllKeyspaces)),
                StringComparer.Ordinal);

        private readonly KeyspaceRights others = new(roles.Where(static role => role.Keyspace == AccessRole.AllKeyspaces));

        public KeyspaceRights In(string keyspace) => named.GetValueOrDefault(keyspace) ?? others;
    }
}
