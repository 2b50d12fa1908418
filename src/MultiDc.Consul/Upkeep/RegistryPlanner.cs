using MultiDc.Access;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Upkeep;

/// <summary>A change of the registry.</summary>
/// <param name="Conditions">What the mirror has said.</param>
/// <param name="Writes">The change. Empty: there is nothing to do.</param>
/// <param name="IsNews">False if no reader can notice it. Then none must wait for it.</param>
internal sealed record Plan(Compare[] Conditions, WriteOperation[] Writes, bool IsNews = true)
{
    public static Plan None { get; } = new([], []);

    /// <summary>What it removes of another host.</summary>
    public Removal? Removal { get; init; }

    public Plan And(IEnumerable<Compare> conditions, IEnumerable<WriteOperation> writes) =>
        this with { Conditions = [.. Conditions, .. conditions], Writes = [.. Writes, .. writes] };
}

/// <summary>Decides what a visitor's request changes in one state of the registry. Pure.</summary>
internal sealed class RegistryPlanner(Registry registry, NodeScope scope)
{
    /// <summary>Registers an instance or a node. Checks that it has already keep their results.</summary>
    /// <param name="registration">The registration, without checks.</param>
    /// <param name="checks">Its checks.</param>
    /// <param name="replacesChecks">True to remove its other checks.</param>
    /// <param name="maintenance">The reason of its maintenance. Null: that stays as it is.</param>
    public Plan Register(Registration registration, NewCheck[] checks, bool replacesChecks, CheckResult? maintenance = null)
    {
        var (placed, former) = Place(registration);
        scope.Rights.Require(AccessRight.Write, placed.Key);
        if (placed.NodeId is { } id && registry.In(StoredKeys.Node)
            .Any(one => one.Registration.NodeId == id && one.Registration.Datacenter == placed.Datacenter && one.Key != placed.Key))
        {
            throw RefusedException.BadRequest("another node has this ID. Nodes are not renamed: deregister that one first");
        }

        Instance[] namesakes =
        [
            .. scope.FindOnNode(registry, placed.Id, isOfCheck: false)
                .Where(one => scope.Host is not null && one.Key != former?.Key && one.Key != placed.Key).Where(scope.MayWrite),
        ];
        var sharesId = registration.SharesId || namesakes.Length > 0 || former?.Registration.SharesId == true;
        var plan = Put(placed with { SharesId = sharesId }, checks, _ => !replacesChecks)
            .And([], maintenance is null ? [] : [maintenance.Put(placed.Key, Instance.MaintenanceId(placed), null)]);

        // An application writes its own registration, with a time to live.
        if (Array.Find(namesakes, static one => !one.Registration.SharesId && one.Stored.Lease.IsNone) is { } first)
        {
            plan = Rewrite(plan, first, first.Registration with { SharesId = true });
        }

        // The id may have belonged to another service.
        return former is null || former.Key == placed.Key ? plan : plan.And([scope.Own(former).Unchanged], former.Deletions());
    }

    /// <summary>Adds a check to an instance of a node, or to the node itself if the id is empty.</summary>
    public Plan AddCheck(string serviceId, NewCheck check) => serviceId.Length == 0 && scope.Host is [var host, ..]
        ? AddCheckOfHost(host, check) : Put(OwnerOf(serviceId), [check], static _ => true);

    public Plan RemoveCheck(string checkId)
    {
        if (scope.Find(registry, checkId, isOfCheck: true) is not [var owner, ..])
        {
            return Plan.None;
        }

        // The node of a host exists only for its checks.
        var plan = scope.Own(owner).Registration is { IsNode: true, IsOfHost: true, Checks: [_] }
            ? new([owner.Unchanged], [.. owner.Deletions()]) : Put(owner.Registration, [], check => check.Id != checkId);
        return plan with { Removal = RemovalOf(owner, checkId) };
    }

    /// <summary>Removes an instance of a node, with its checks.</summary>
    public Plan Deregister(string serviceId)
    {
        Instance[] found = [.. scope.Find(registry, serviceId, isOfCheck: false).Take(3).Select(scope.Own)];
        return found.DistinctBy(static one => one.Registration.NodeName).Count() > 1 && scope.Host is null
            && Array.TrueForAll(found, static one => one.Registration.SharesId)
            ? throw RefusedException.BadRequest($"several hosts have the ID \"{serviceId}\". Name the Node of one")
            : new([.. found.Select(static one => one.Unchanged)], [.. found.SelectMany(static one => one.Deletions())])
            {
                Removal = found is [var only] ? RemovalOf(only, null) : null,
            };
    }

    /// <summary>Registers for the other host what the visitor has removed. Its former key may be taken by now.</summary>
    public Plan Undo(string key, Removal removal)
    {
        if (registry.Removals.Find(static _ => true).All(one => one.Key != key))
        {
            return Plan.None;
        }

        var was = removal.Registration;
        var host = scope with { Host = [was.IsNode ? was.Checks[0].Host! : was.NodeAddress] };
        NewCheck[] checks =
        [
            .. was.Checks.Where(one => removal.CheckId is null || host.FindOnHost(registry, one.Id, isOfCheck: true).Length == 0)
                .Select(one => new NewCheck(one with { SharesId = true }, removal.Results.GetValueOrDefault(one.Id))),
        ];

        // What the other host has now is newer.
        var (other, present) = (new RegistryPlanner(registry, host), host.FindOnHost(registry, was.Id, isOfCheck: false));
        var plan = (removal.CheckId, present, checks) switch
        {
            (null, [], _) => other.Register(
                was with { Node = was.Datacenter, IsOfHost = true, SharesId = true }, checks, replacesChecks: false,
                removal.Results.GetValueOrDefault(Instance.MaintenanceId(was))),
            (not null, _, [var check]) when was.IsNode || present.Length > 0 => other.AddCheck(was.Id, check),
            _ => Plan.None,
        };
        return plan.And([Compare.Exists(StoredKeys.Bytes(key))], [StoredKeys.Delete(key)]);
    }

    /// <summary>Sets the status of a TTL check, for its TTL.</summary>
    public Plan Report(string checkId, CheckResult result)
    {
        var owner = scope.Own(scope.Find(registry, checkId, isOfCheck: true).FirstOrDefault()
            ?? throw RefusedException.NotFound($"Unknown check ID \"{checkId}\" of this host, in {scope.Node.Datacenter}"));
        var check = owner.Registration.Checks.First(one => one.Id == checkId);
        var heard = check.DeregisterAfter > TimeSpan.Zero ? result : result with { Checker = "" };
        var put = check.Kind == CheckKind.Ttl ? heard.Put(owner.Key, checkId, check.Lifetime)
            : throw RefusedException.BadRequest($"CheckID \"{checkId}\" does not have associated TTL");
        return owner.Results.GetValueOrDefault(checkId) == heard
            ? new([owner.Unchanged, Compare.ValueEquals(put.Key, StoredJson.Write(heard))], [put], IsNews: false)
            : new([owner.Unchanged], [put]);
    }

    /// <summary>Begins the maintenance of an instance, or ends it if the reason is null.</summary>
    public Plan SetMaintenance(string serviceId, string? reason)
    {
        var owner = scope.Own(scope.Find(registry, serviceId, isOfCheck: false).FirstOrDefault()
            ?? throw RefusedException.NotFound($"Unknown service ID \"{serviceId}\" of this host, in {scope.Node.Datacenter}"));
        var id = Instance.MaintenanceId(owner.Registration);
        return new([owner.Unchanged],
            [reason is null ? DeleteResult(owner.Key, id) : CheckResult.Of(CheckStatus.Critical, reason).Put(owner.Key, id, null)]);
    }

    public Registration OwnerOf(string serviceId)
    {
        var owner = scope.Find(registry, serviceId, isOfCheck: false) is [var found, ..] ? scope.Own(found).Registration
            : serviceId.Length == 0 ? scope.Node
            : throw RefusedException.BadRequest($"ServiceID \"{serviceId}\" does not exist");
        scope.Rights.Require(AccessRight.Write, owner.Key);
        return owner;
    }

    // The first host of an id keeps it on the datacenter's node while that has room, where release 0.3.0 has stored it.
    private Plan AddCheckOfHost(string host, NewCheck check)
    {
        var id = check.Definition.Id;
        CheckState[] all =
        [
            .. scope.FindOnNode(registry, id, isOfCheck: true).Where(static one => one.Registration.IsNode)
                .Select(node => node.Checks().First(one => one.Definition.Id == id)),
        ];
        var (common, ofHost) = (OwnerOf(""), scope.Node with { Node = $"agent:{host}", NodeAddress = host, IsOfHost = true });
        var isApart = (all.Length > 0 || common.Checks.Length >= Registration.MaxChecks) && scope.Rights.Has(AccessRight.Write, ofHost.Key);
        var owner = Array.Find(all, one => scope.IsHostOf(one.Owner.Registration, id)) is { } own ? scope.Own(own.Owner).Registration
            : isApart ? registry.Find(ofHost.Key)?.Registration ?? ofHost
            : common;
        var sharesId = check.Definition.SharesId || all.Any(one => one.Definition.SharesId || one.Owner.Key != owner.Key);
        var plan = Put(owner, [check with { Definition = check.Definition with { Host = host, SharesId = sharesId } }], static _ => true);
        return Array.Find(all, one => !one.Definition.SharesId && one.Owner.Key != owner.Key && scope.MayWrite(one.Owner))?.Owner
            is { Registration: var node } first
            ? Rewrite(plan, first, node with { Checks = [.. node.Checks.Select(one => one.Id == id ? one with { SharesId = true } : one)] })
            : plan;
    }

    // An application with a time to live comes back by itself.
    private Removal? RemovalOf(Instance instance, string? checkId) =>
        scope.IsHostOf(instance.Registration, checkId) || !instance.Stored.Lease.IsNone ? null
        : Removal.Of(scope.Host![0], instance, checkId);

    private Plan Put(Registration registration, NewCheck[] checks, Func<CheckDefinition, bool> stays)
    {
        Registration.RequireFewChecks(checks.Length);
        var key = registration.Key;
        foreach (var check in checks.Select(static one => one.Definition))
        {
            if (checks.Count(one => one.Definition.Id == check.Id) > 1 || check.Id == Instance.MaintenanceId(registration)
                || scope.FindOnHost(registry, check.Id, isOfCheck: true).Any(one => one.Registration.Id != registration.Id))
            {
                throw RefusedException.BadRequest($"another check of this node has the ID \"{check.Id}\"");
            }
        }

        var (stored, before) = (registry.FindStored(key), registry.Find(key)?.Registration.Checks ?? []);
        CheckDefinition[] all =
        [
            .. before.Where(old => stays(old) && checks.All(one => one.Definition.Id != old.Id))
                .Concat(checks.Select(static one => one.Definition)).OrderBy(static check => check.Id, StringComparer.Ordinal),
        ];
        var bytes = (registration with { Checks = all }).ToBytes();
        if (!registry.HasRoom(key, bytes.Length - (stored?.Value.Length ?? 0)))
        {
            throw RefusedException.TooLarge($"a service may have {Registry.MaxBytesOfGroup >> 10} KiB with its checks, "
                + $"and all together {Registry.MaxBytes >> 10} KiB. Deregister some instances");
        }

        WriteOperation[] put = stored?.Value.Span.SequenceEqual(bytes) == true ? [] : [new PutOperation(StoredKeys.Bytes(key), bytes)];
        var removed = before.Where(old => all.All(check => check.Id != old.Id)).Select(old => DeleteResult(key, old.Id));
        var begun = from one in checks
                    let check = one.Definition
                    where check.Kind == CheckKind.External || !before.Any(old => (old.Id, old.Kind) == (check.Id, check.Kind))
                    select one.First?.Put(key, check.Id, check.Lifetime) ?? DeleteResult(key, check.Id);

        // A TTL begins anew with each registration, and keeps its status.
        var renewed = (from check in checks.Select(static one => one.Definition)
                       let result = registry.Find(key)?.Results.GetValueOrDefault(check.Id)
                       where check.Kind == CheckKind.Ttl && result is not null
                           && before.Any(old => (old.Id, old.Kind) == (check.Id, check.Kind))
                       let heard = result with { Checker = check.Gateway ?? "" }
                       select (Put: heard.Put(key, check.Id, check.Lifetime), Bytes: StoredJson.Write(result))).ToArray();
        var unchanged = stored is null ? Compare.Absent(StoredKeys.Bytes(key)) : Compare.ValueEquals(stored.Key, stored.Value);
        return new(
            [unchanged, .. renewed.Select(static one => Compare.ValueEquals(one.Put.Key, one.Bytes))],
            [.. put, .. removed, .. begun, .. renewed.Select(static one => one.Put)]);
    }

    // Chooses the key, and finds what the registration replaces.
    private (Registration Placed, Instance? Former) Place(Registration wanted)
    {
        var own = scope.FindOnHost(registry, wanted.Id, isOfCheck: false);
        var former = Array.Find(own, one => one.Key == wanted.Key) ?? own.FirstOrDefault();
        if (former?.Registration is { } was && was.Name == wanted.Name && scope.MayWrite(former))
        {
            // The catalog changes an instance of a host without taking it over.
            wanted = was.IsOfHost && !wanted.IsOfHost ? wanted with { IsOfHost = was.IsOfHost, NodeAddress = was.NodeAddress } : wanted;
            return (wanted with { Node = was.Node, NodeId = wanted.NodeId ?? was.NodeId }, former);
        }

        // The first host of an id gets the key under which release 0.3.0 has stored it. A node keeps the spelling that it has.
        var node = scope.Host is not null ? registry.Find(wanted.Key) is null ? null : wanted.NodeAddress
            : scope.FindOnNode(registry, "", isOfCheck: false) is [var known] ? known.Registration.Node : null;
        var other = wanted with { Node = node ?? wanted.Node };
        return !scope.Rights.Has(AccessRight.Write, other.Key) ? (wanted, wanted.IsNode ? null : former)
            : registry.Find(other.Key) is not { Registration: var there } || (there.IsOn(scope.Node.Datacenter, scope.Node.Node)
                && (scope.IsHostOf(there) || node is null)) ? (other, former)
            : throw RefusedException.BadRequest($"another instance on node \"{other.Node}\" has the ID \"{other.Id}\"");
    }

    private static Plan Rewrite(Plan plan, Instance read, Registration now) =>
        plan.And([read.Unchanged], [new PutOperation(read.Stored.Key, now.ToBytes())]);

    private static WriteOperation DeleteResult(string key, string checkId) => StoredKeys.Delete(StoredKeys.OfResult(key, checkId));
}
