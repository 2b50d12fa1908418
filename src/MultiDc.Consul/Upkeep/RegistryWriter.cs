using MultiDc.Access;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Upkeep;

/// <summary>Changes services, nodes and checks. It decides by the mirror, and writes only if the mirror was right.</summary>
internal sealed class RegistryWriter(Store store, Mirror mirror, CheckNetworks networks)
{
    private const int MaxAttempts = 8;

    /// <param name="Conditions">What the mirror has said.</param>
    /// <param name="Writes">The change. Empty: there is nothing to do.</param>
    /// <param name="IsNews">False if no reader can notice it. Then none must wait for it.</param>
    private sealed record Plan(Compare[] Conditions, WriteOperation[] Writes, bool IsNews = true)
    {
        public Plan And(Instance read, IEnumerable<WriteOperation> more) => new([.. Conditions, read.Unchanged], [.. Writes, .. more]);
    }

    /// <summary>Registers an instance or a node. Checks that it has already keep their results.</summary>
    /// <param name="registration">The registration, without checks.</param>
    /// <param name="checks">Its checks.</param>
    /// <param name="replacesChecks">True to remove its other checks.</param>
    /// <param name="scope">Its node or host.</param>
    public Task<ulong> RegisterAsync(Registration registration, NewCheck[] checks, bool replacesChecks, NodeScope scope) =>
        ChangeAsync(registry =>
        {
            var (placed, former) = Place(registry, registration, scope);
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
            var sharesId = namesakes.Length > 0 || former?.Registration.SharesId == true;
            var plan = Put(registry, placed with { SharesId = sharesId }, checks, scope, _ => !replacesChecks);

            // An application writes its own registration, with a time to live.
            if (Array.Find(namesakes, static one => !one.Registration.SharesId && one.Stored.Lease.IsNone) is { } first)
            {
                plan = plan.And(first, [new PutOperation(first.Stored.Key, (first.Registration with { SharesId = true }).ToBytes())]);
            }

            // The id may have belonged to another service.
            return former is null || former.Key == placed.Key ? plan : plan.And(scope.Own(former), former.Deletions());
        });

    public async Task<bool> HasNodeAsync(NodeScope scope)
    {
        await mirror.CatchUpAsync();
        return scope.FindOnNode(mirror.Registry, "", isOfCheck: false).Length > 0;
    }

    /// <summary>Adds a check to an instance of a node, or to the node itself if the id is empty.</summary>
    public Task<ulong> AddCheckAsync(NodeScope scope, string serviceId, NewCheck check) =>
        ChangeAsync(registry => Put(registry, OwnerOf(registry, scope, serviceId), [check], scope, static _ => true));

    /// <summary>Refuses now if <see cref="AddCheckAsync"/> would refuse this owner.</summary>
    public async Task RequireOwnerAsync(NodeScope scope, string serviceId)
    {
        await mirror.CatchUpAsync();
        OwnerOf(mirror.Registry, scope, serviceId);
    }

    public Task<ulong> RemoveCheckAsync(NodeScope scope, string checkId) => ChangeAsync(registry =>
        scope.FindToRemove(registry, checkId, isOfCheck: true) is [var owner, ..]
            ? Put(registry, scope.Own(owner).Registration, [], scope, check => check.Id != checkId) : new([], []));

    /// <summary>Removes an instance of a node, with its checks.</summary>
    public Task<ulong> DeregisterAsync(NodeScope scope, string serviceId) => ChangeAsync(registry =>
    {
        Instance[] found = [.. scope.FindToRemove(registry, serviceId, isOfCheck: false).Take(3).Select(scope.Own)];
        return found.DistinctBy(static one => one.Registration.NodeName).Count() > 1 && scope.Host is null
            && Array.TrueForAll(found, static one => one.Registration.SharesId)
            ? throw RefusedException.BadRequest($"several hosts have the ID \"{serviceId}\". Name the Node of one")
            : new([.. found.Select(static one => one.Unchanged)], [.. found.SelectMany(static one => one.Deletions())]);
    });

    /// <summary>Removes a node with all its instances, one after the other.</summary>
    public async Task<ulong> DeregisterNodeAsync(NodeScope scope)
    {
        scope.Rights.Require(AccessRight.Write, scope.Node.Key);
        await mirror.CatchUpAsync();
        var all = Array.FindAll(mirror.Registry.All(), one => one.Registration.IsOn(scope.Node.Datacenter, scope.Node.Node));
        var revision = 0UL;
        foreach (var instance in Array.ConvertAll(all, scope.Own))
        {
            revision = (await store.CommitAsync([], instance.Deletions().Append(StoredKeys.RaiseVersion))).Revision.Value;
        }

        return revision;
    }

    /// <summary>Sets the status of a TTL check, for its TTL.</summary>
    public Task<ulong> ReportAsync(NodeScope scope, string checkId, CheckResult result) => ChangeAsync(
        registry =>
        {
            var owner = scope.Own(scope.Find(registry, checkId, isOfCheck: true).FirstOrDefault()
                ?? throw RefusedException.NotFound($"Unknown check ID \"{checkId}\" of this host, in {scope.Node.Datacenter}"));
            var check = owner.Registration.Checks.First(one => one.Id == checkId);
            var put = check.Kind == CheckKind.Ttl ? result.Put(owner.Key, checkId, check.Lifetime)
                : throw RefusedException.BadRequest($"CheckID \"{checkId}\" does not have associated TTL");
            return owner.Results.GetValueOrDefault(checkId) == result
                ? new([owner.Unchanged, Compare.ValueEquals(put.Key, StoredJson.Write(result))], [put], IsNews: false)
                : new([owner.Unchanged], [put]);
        },
        isKnown: scope.FindOnHost(mirror.Registry, checkId, isOfCheck: true).Length > 0);

    /// <summary>Begins the maintenance of an instance, or ends it if the reason is null.</summary>
    public Task<ulong> SetMaintenanceAsync(NodeScope scope, string serviceId, string? reason) => ChangeAsync(registry =>
    {
        var owner = scope.Own(scope.Find(registry, serviceId, isOfCheck: false).FirstOrDefault()
            ?? throw RefusedException.NotFound($"Unknown service ID \"{serviceId}\" of this host, in {scope.Node.Datacenter}"));
        var id = Instance.MaintenanceId(owner.Registration);
        return new([owner.Unchanged],
            [reason is null ? DeleteResult(owner.Key, id) : CheckResult.Of(CheckStatus.Critical, reason).Put(owner.Key, id, null)]);
    });

    private Plan Put(Registry registry, Registration registration, NewCheck[] checks, NodeScope scope, Func<CheckDefinition, bool> stays)
    {
        var key = registration.Key;
        foreach (var check in checks.Select(static one => one.Definition))
        {
            networks.Require(check);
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
                       select (Put: result.Put(key, check.Id, check.Lifetime), Bytes: StoredJson.Write(result))).ToArray();
        var unchanged = stored is null ? Compare.Absent(StoredKeys.Bytes(key)) : Compare.ValueEquals(stored.Key, stored.Value);
        return new(
            [unchanged, .. renewed.Select(static one => Compare.ValueEquals(one.Put.Key, one.Bytes))],
            [.. put, .. removed, .. begun, .. renewed.Select(static one => one.Put)]);
    }

    private async Task<ulong> ChangeAsync(Func<Registry, Plan> decide, bool isKnown = false)
    {
        if (!isKnown)
        {
            await mirror.CatchUpAsync();
        }

        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var plan = decide(mirror.Registry);
            if (plan.Writes.Length == 0)
            {
                return mirror.Revision;
            }

            // A failure raises the version too. When the mirror has seen that, it knows what was different.
            var result = await store.CommitAsync(
                plan.Conditions, plan.IsNews ? [.. plan.Writes, StoredKeys.RaiseVersion] : plan.Writes, [StoredKeys.RaiseVersion]);
            if (result.Succeeded)
            {
                return result.Revision.Value;
            }

            await mirror.ReachAsync(result.Revision.Value);
        }

        throw RefusedException.Failed($"others have changed this service {MaxAttempts} times in a row. Nothing was written. Try again");
    }

    // Chooses the key, and finds what the registration replaces.
    private static (Registration Placed, Instance? Former) Place(Registry registry, Registration wanted, NodeScope scope)
    {
        var own = scope.FindOnHost(registry, wanted.Id, isOfCheck: false);
        var former = Array.Find(own, one => one.Key == wanted.Key) ?? own.FirstOrDefault();
        if (former?.Registration is { } was && was.Name == wanted.Name && scope.MayWrite(former))
        {
            // The catalog changes an instance of a host without taking it over.
            wanted = was.IsOfHost && !wanted.IsOfHost ? wanted with { IsOfHost = was.IsOfHost, NodeAddress = was.NodeAddress } : wanted;
            return (wanted with { Node = was.Node, NodeId = wanted.NodeId ?? was.NodeId }, former);
        }

        // The first host of an id gets the key that gateways of 0.3.0 know. A node keeps the spelling that it has.
        var node = scope.Host is not null ? registry.Find(wanted.Key) is null ? null : wanted.NodeAddress
            : scope.FindOnNode(registry, "", isOfCheck: false) is [var known] ? known.Registration.Node : null;
        var other = wanted with { Node = node ?? wanted.Node };
        return !scope.Rights.Has(AccessRight.Write, other.Key) ? (wanted, wanted.IsNode ? null : former)
            : registry.Find(other.Key) is not { Registration: var there } || (there.IsOn(scope.Node.Datacenter, scope.Node.Node)
                && (scope.IsHostOf(there) || node is null)) ? (other, former)
            : throw RefusedException.BadRequest($"another instance on node \"{other.Node}\" has the ID \"{other.Id}\"");
    }

    private static Registration OwnerOf(Registry registry, NodeScope scope, string serviceId)
    {
        var owner = scope.Find(registry, serviceId, isOfCheck: false) is [var found, ..] ? scope.Own(found).Registration
            : serviceId.Length == 0 ? scope.Node
            : throw RefusedException.BadRequest($"ServiceID \"{serviceId}\" does not exist");
        scope.Rights.Require(AccessRight.Write, owner.Key);
        return owner;
    }

    private static WriteOperation DeleteResult(string key, string checkId) => StoredKeys.Delete(StoredKeys.OfResult(key, checkId));
}
