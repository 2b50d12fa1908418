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
    private sealed record Plan(Compare[] Conditions, WriteOperation[] Writes, bool IsNews = true);

    /// <summary>Registers an instance or a node. Checks that it has already keep their results.</summary>
    /// <param name="registration">The registration, without checks.</param>
    /// <param name="checks">Its checks.</param>
    /// <param name="replacesChecks">True to remove its other checks.</param>
    /// <param name="rights">The visitor's rights.</param>
    public Task<ulong> RegisterAsync(Registration registration, NewCheck[] checks, bool replacesChecks, Rights rights)
    {
        rights.Require(AccessRight.Write, registration.Key);
        return ChangeAsync(registry =>
        {
            var plan = Put(registry, registration, checks, rights, _ => !replacesChecks);

            // The id may have belonged to another service.
            return Find(registry, registration, registration.Id, isOfCheck: false, rights)
                .FirstOrDefault(one => one.Key != registration.Key) is { } former
                ? new([.. plan.Conditions, Own(former, rights).Unchanged], [.. plan.Writes, .. former.Deletions()]) : plan;
        });
    }

    /// <summary>Adds a check to an instance of a node, or to the node itself if the id is empty.</summary>
    public Task<ulong> AddCheckAsync(Registration node, string serviceId, NewCheck check, Rights rights) => ChangeAsync(registry =>
        Put(registry, OwnerOf(registry, node, serviceId, rights), [check], rights, static _ => true));

    /// <summary>Refuses now if <see cref="AddCheckAsync"/> would refuse this owner.</summary>
    public async Task RequireOwnerAsync(Registration node, string serviceId, Rights rights)
    {
        await mirror.CatchUpAsync();
        OwnerOf(mirror.Registry, node, serviceId, rights);
    }

    public Task<ulong> RemoveCheckAsync(Registration node, string checkId, Rights rights) => ChangeAsync(registry =>
        Find(registry, node, checkId, isOfCheck: true, rights) is [var owner, ..]
            ? Put(registry, Own(owner, rights).Registration, [], rights, check => check.Id != checkId) : new([], []));

    /// <summary>Removes an instance of a node, with its checks.</summary>
    public Task<ulong> DeregisterAsync(Registration node, string serviceId, Rights rights) => ChangeAsync(registry =>
    {
        Instance[] found = [.. Find(registry, node, serviceId, isOfCheck: false, rights).Take(3).Select(one => Own(one, rights))];
        return new([.. found.Select(static one => one.Unchanged)], [.. found.SelectMany(static one => one.Deletions())]);
    });

    /// <summary>Removes a node with all its instances, one after the other.</summary>
    public async Task<ulong> DeregisterNodeAsync(Registration node, Rights rights)
    {
        rights.Require(AccessRight.Write, node.Key);
        await mirror.CatchUpAsync();
        Instance[] all =
            [.. mirror.Registry.All().Where(one => (one.Registration.Datacenter, one.Registration.Node) == (node.Datacenter, node.Node))];
        var revision = 0UL;
        foreach (var instance in Array.ConvertAll(all, one => Own(one, rights)))
        {
            revision = (await store.CommitAsync([], instance.Deletions().Append(StoredKeys.RaiseVersion))).Revision.Value;
        }

        return revision;
    }

    /// <summary>Sets the status of a TTL check, for its TTL.</summary>
    public Task<ulong> ReportAsync(Registration node, string checkId, CheckResult result, Rights rights) => ChangeAsync(
        registry =>
        {
            var owner = Own(Find(registry, node, checkId, isOfCheck: true, rights).FirstOrDefault()
                ?? throw RefusedException.NotFound($"Unknown check ID \"{checkId}\" in datacenter {node.Datacenter}"), rights);
            var check = owner.Registration.Checks.First(one => one.Id == checkId);
            var put = check.Kind == CheckKind.Ttl ? result.Put(owner.Key, checkId, check.Lifetime)
                : throw RefusedException.BadRequest($"CheckID \"{checkId}\" does not have associated TTL");
            return owner.Results.GetValueOrDefault(checkId) == result
                ? new([owner.Unchanged, Compare.ValueEquals(put.Key, StoredJson.Write(result))], [put], IsNews: false)
                : new([owner.Unchanged], [put]);
        },
        isKnown: Find(mirror.Registry, node, checkId, isOfCheck: true, rights).Length > 0);

    /// <summary>Begins the maintenance of an instance, or ends it if the reason is null.</summary>
    public Task<ulong> SetMaintenanceAsync(Registration node, string serviceId, string? reason, Rights rights) => ChangeAsync(registry =>
    {
        var owner = Own(Find(registry, node, serviceId, isOfCheck: false, rights).FirstOrDefault()
            ?? throw RefusedException.NotFound($"Unknown service ID \"{serviceId}\" in datacenter {node.Datacenter}"), rights);
        var id = Instance.MaintenanceId(owner.Registration);
        return new([owner.Unchanged],
            [reason is null ? DeleteResult(owner.Key, id) : CheckResult.Of(CheckStatus.Critical, reason).Put(owner.Key, id, null)]);
    });

    private Plan Put(Registry registry, Registration registration, NewCheck[] checks, Rights rights, Func<CheckDefinition, bool> stays)
    {
        var key = registration.Key;
        foreach (var check in checks.Select(static one => one.Definition))
        {
            networks.Require(check);
            if (checks.Count(one => one.Definition.Id == check.Id) > 1 || check.Id == Instance.MaintenanceId(registration)
                || Find(registry, registration, check.Id, isOfCheck: true, rights).Any(one => one.Registration.Id != registration.Id))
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

    private static Registration OwnerOf(Registry registry, Registration node, string serviceId, Rights rights)
    {
        var owner = Find(registry, node, serviceId, isOfCheck: false, rights) is [var found, ..] ? Own(found, rights).Registration
            : serviceId.Length == 0 ? node
            : throw RefusedException.BadRequest($"ServiceID \"{serviceId}\" does not exist");
        rights.Require(AccessRight.Write, owner.Key);
        return owner;
    }

    // A native client can give his own service the id of another. That must not keep its owner from it.
    private static Instance[] Find(Registry registry, Registration node, string id, bool isOfCheck, Rights rights)
    {
        var all = registry.FindById(node.Datacenter, node.Node, id, isOfCheck);
        return Array.FindAll(all, one => rights.Has(AccessRight.Write, one.Key)) is { Length: > 0 } own ? own : all;
    }

    // The message must not name a service that he may not read.
    private static Instance Own(Instance instance, Rights rights) => rights.Has(AccessRight.Write, instance.Key) ? instance
        : throw RefusedException.Denied($"user '{rights.User}' may not write the service or node that has this ID");

    private static WriteOperation DeleteResult(string key, string checkId) => StoredKeys.Delete(StoredKeys.OfResult(key, checkId));
}
