using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text;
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
            CaseSensitiveRoles = Array.FindAll(
                caseSensitive.Value, one => isAdministrator || roles.Any(own => Overlap(own, one, StringComparison.Ordinal))),
        };
    }

    private static bool Overlap(AccessRole one, AccessRole other, StringComparison comparison) =>
        (one.Prefix.StartsWith(other.Prefix, comparison) || other.Prefix.StartsWith(one.Prefix, comparison))
        && (one.Keyspace == other.Keyspace || one.Keyspace == AccessRole.AllKeyspaces || other.Keyspace == AccessRole.AllKeyspaces);

    private AccessRole[] FindCaseSensitiveRoles()
    {
        AccessRole[] writers = [.. Record.Roles.Where(static role => role.Right >= AccessRight.Write)];
        return [.. writers.Where(one => writers.Any(other => IsRival(one, other))).Select(static one => one with { User = "" }).Distinct()];

        bool IsRival(AccessRole one, AccessRole other) => Overlap(one, other, StringComparison.OrdinalIgnoreCase)
            && !Overlap(one, other, StringComparison.Ordinal)
            && !RightsOf(other.User, one.Keyspace).Covers(AccessRight.Write, Encoding.UTF8.GetBytes(one.Prefix));
    }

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
