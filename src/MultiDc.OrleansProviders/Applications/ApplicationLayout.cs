using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Routing.Tls;

namespace MultiDc.OrleansProviders.Applications;

/// <summary>The keyspaces of an application, on which <c>UseMultiDcApplication</c> and <c>multidc app create</c> must agree.</summary>
/// <param name="Name">The application's name, which is the prefix of its keys.</param>
/// <param name="Keyspace">The keyspace of its state and streams.</param>
/// <param name="MembershipKeyspace">The keyspace of its membership tables.</param>
/// <param name="ReminderKeyspace">The keyspace of its reminders, which is usually that of its state.</param>
internal sealed record ApplicationLayout(string Name, string Keyspace, string MembershipKeyspace, string ReminderKeyspace)
{
    public const string Section = "MultiDc:Orleans";
    public const string Guide = "docs/develop/orleans.md#switch-an-existing-application";

    /// <summary>The ASP.NET Core features keep their keys here.</summary>
    public const string DefaultKeyspace = "default";

    private const int StateShards = 8;

    // Every refresh of the reminders asks each of these shards.
    private const int ReminderShards = 4;
    private const int DatacentersToSurvive = 3;

    private static readonly string[] AreasThatWebWrites = ["cache", "{keys}", "lock", "singleton"];

    public string Prefix => $"{Name}/";

    /// <summary>The user of the web tier. No application can have this name.</summary>
    public string WebUser => $"web@{Name}";

    public bool HasSeparateReminders => ReminderKeyspace != Keyspace;

    public bool UsesDefaultKeyspace => new[] { Keyspace, ReminderKeyspace, MembershipKeyspace }.Contains(DefaultKeyspace);

    /// <summary>The command that creates these keyspaces, and grants the permissions for them.</summary>
    public string CreateCommand
    {
        get
        {
            var usual = Of(Name, null, null);
            var keyspace = Keyspace == usual.Keyspace ? "" : $" --keyspace {Keyspace}";
            var membership = MembershipKeyspace == usual.MembershipKeyspace ? "" : $" --membership-keyspace {MembershipKeyspace}";
            var reminders = HasSeparateReminders ? $" --reminder-keyspace {ReminderKeyspace}" : "";
            return $"multidc app create {Name}{keyspace}{membership}{reminders}";
        }
    }

    /// <summary>Keyspaces that are null or empty get their default names.</summary>
    public static ApplicationLayout Of(string name, string? keyspace, string? membershipKeyspace, string? reminderKeyspace = null)
    {
        var stem = name.ToLowerInvariant().Replace('_', '-');
        var state = string.IsNullOrEmpty(keyspace) ? stem : keyspace;
        return new(
            name,
            state,
            string.IsNullOrEmpty(membershipKeyspace) ? $"{stem}-cluster" : membershipKeyspace,
            string.IsNullOrEmpty(reminderKeyspace) ? state : reminderKeyspace);
    }

    /// <summary>Null if all names are valid.</summary>
    public string? DescribeProblem()
    {
        if (!ApplicationKeys.IsName(Name))
        {
            return $"'{Name}' is not a valid application name. Use 1 to {Names.MaxLength} letters, digits, dots, dashes and underscores";
        }

        if (HasSeparateReminders && ReminderKeyspace == MembershipKeyspace)
        {
            return $"keyspace '{ReminderKeyspace}' is for membership, so a restore would leave out the reminders in it. Use another one";
        }

        var wrong = new[] { Keyspace, MembershipKeyspace, ReminderKeyspace }
            .FirstOrDefault(static name => !Names.IsKeyspace(name) || Names.IsSystemKeyspace(name));
        return wrong is null ? null : $"'{wrong}' cannot be a keyspace of application '{Name}'. Use {Names.Rule}";
    }

    /// <summary>The permissions of the application's silos and of its web tier.</summary>
    public IEnumerable<AccessRole> DescribeRoles()
    {
        foreach (var keyspace in new[] { Keyspace, ReminderKeyspace, MembershipKeyspace, DefaultKeyspace }.Distinct())
        {
            yield return new(Name, keyspace, Prefix, AccessRight.Write);
        }

        // The gateway looks at the keyspace of the state if another provider does the clustering.
        yield return new(WebUser, MembershipKeyspace, new ApplicationKeys(Name).AllClusters, AccessRight.Read);
        foreach (var keyspace in new[] { MembershipKeyspace, Keyspace }.Distinct())
        {
            yield return new(WebUser, keyspace, new ApplicationAccess(Name, keyspace).PrefixOf(SiloPort.Gateway), AccessRight.Write);
        }

        // Never the whole prefix: any named provider may keep its data in this keyspace, and silos load their configuration from it.
        yield return new(WebUser, DefaultKeyspace, $"{Prefix}{{config}}/", AccessRight.Read);
        foreach (var area in AreasThatWebWrites)
        {
            yield return new(WebUser, DefaultKeyspace, $"{Prefix}{area}/", AccessRight.Write);
        }
    }

    /// <summary>The keyspaces to create if they are missing. One that has several uses is listed once.</summary>
    public IEnumerable<KeyspaceDescriptor> DescribeKeyspaces(RingSnapshot ring, IMultiDcClient client)
    {
        SurvivalGoal? goal = CountDatacenters(ring, client) >= DatacentersToSurvive ? SurvivalGoal.Datacenter : null;
        var state = new KeyspaceDescriptor(Keyspace, StateShards, default) { Survives = goal, HasFollowerCommits = true };
        yield return state with { Purpose = KeyspacePurpose.Application };
        if (HasSeparateReminders)
        {
            yield return new(ReminderKeyspace, ReminderShards, default)
            {
                Purpose = KeyspacePurpose.Application,
                Survives = goal,
                HasFollowerCommits = true,
            };
        }

        if (MembershipKeyspace != Keyspace)
        {
            yield return new(MembershipKeyspace, 1, default)
            {
                Purpose = KeyspacePurpose.Membership,
                Survives = goal,
                HasFollowerCommits = true,
            };
        }
    }

    // The silos of a new system join the ring one after another, but each of them already knows all datacenters.
    private static int CountDatacenters(RingSnapshot ring, IMultiDcClient client)
    {
        var datacenters = ring.Members.Select(static member => member.Datacenter).ToHashSet();
        foreach (var known in client.Links?.Datacenters ?? [])
        {
            if (client.Links!.TryGetLink(known, out var link) && link.System is { } system)
            {
                datacenters.UnionWith(system.Datacenters);
            }
        }

        return datacenters.Count;
    }
}
