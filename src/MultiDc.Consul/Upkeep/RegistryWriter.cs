using MultiDc.Access;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Upkeep;

/// <summary>Changes services, nodes and checks. It plans by the mirror, and writes only if the mirror was right.</summary>
internal sealed partial class RegistryWriter(Store store, Mirror mirror, CheckNetworks networks, ILogger logger)
{
    private const int MaxAttempts = 32;

    public async Task<ulong> RegisterAsync(Registration registration, NewCheck[] checks, bool replacesChecks, NodeScope scope)
    {
        await mirror.CatchUpAsync();
        await UndoRemovalsAsync(scope, one => (!registration.IsNode && one.Registration.Id == registration.Id)
            || Array.Exists(checks, check => check.Definition.Id == one.CheckId));
        return await ChangeAsync(scope, planner => Allowed(planner.Register(registration, checks, replacesChecks), checks));
    }

    public async Task<bool> HasNodeAsync(NodeScope scope)
    {
        await mirror.CatchUpAsync();
        return scope.FindOnNode(mirror.Registry, "", isOfCheck: false).Length > 0;
    }

    public async Task<ulong> AddCheckAsync(NodeScope scope, string serviceId, NewCheck check)
    {
        await mirror.CatchUpAsync();
        await UndoRemovalsAsync(scope, one => one.CheckId == check.Definition.Id);
        return await ChangeAsync(scope, planner => Allowed(planner.AddCheck(serviceId, check), [check]));
    }

    /// <summary>Refuses now if <see cref="AddCheckAsync"/> would refuse this owner.</summary>
    public async Task RequireOwnerAsync(NodeScope scope, string serviceId)
    {
        await mirror.CatchUpAsync();
        new RegistryPlanner(mirror.Registry, scope).OwnerOf(serviceId);
    }

    public async Task<ulong> RemoveCheckAsync(NodeScope scope, string checkId)
    {
        await mirror.CatchUpAsync();
        await ForgetRemovalsAsync(scope, one => one.CheckId == checkId);
        return await ChangeAsync(scope, planner => planner.RemoveCheck(checkId));
    }

    public async Task<ulong> DeregisterAsync(NodeScope scope, string serviceId)
    {
        await mirror.CatchUpAsync();
        await ForgetRemovalsAsync(scope, one => one.Registration.Id == serviceId);
        return await ChangeAsync(scope, planner => planner.Deregister(serviceId));
    }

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

        // The datacenter's node may have checks of this host.
        var common = mirror.Registry.Find(Registration.OfAgent(scope.Node.Datacenter).Key);
        foreach (var check in common?.Registration.Checks.Where(check => check.Host == scope.Node.Node) ?? [])
        {
            revision = await RemoveCheckAsync(scope, check.Id);
        }

        await ForgetRemovalsAsync(scope, static _ => true);
        return revision;
    }

    public async Task<ulong> ReportAsync(NodeScope scope, string checkId, CheckResult result)
    {
        await (scope.FindOnHost(mirror.Registry, checkId, isOfCheck: true).Length > 0 ? Task.CompletedTask : mirror.CatchUpAsync());
        return await ChangeAsync(scope, planner => planner.Report(checkId, result));
    }

    public async Task<ulong> SetMaintenanceAsync(NodeScope scope, string serviceId, string? reason)
    {
        await mirror.CatchUpAsync();
        return await ChangeAsync(scope, planner => planner.SetMaintenance(serviceId, reason));
    }

    private Plan Allowed(Plan plan, NewCheck[] checks)
    {
        Array.ForEach(checks, check => networks.Require(check.Definition));
        return plan;
    }

    private async Task UndoRemovalsAsync(NodeScope scope, Func<Removal, bool> hasId)
    {
        foreach (var (key, removal) in mirror.Registry.Removals.Find(one => hasId(one) && scope.HasMade(one)))
        {
            try
            {
                await mirror.ReachAsync(await ChangeAsync(scope, planner => planner.Undo(key, removal)));
                LogUndone(logger, removal.Remover, removal.Registration.Key);
            }
            catch (RefusedException refusal) when (refusal.Status < 500)
            {
                LogNotUndone(logger, removal.Registration.Key, refusal.Message);
            }
        }
    }

    // What its own host deregisters too must never come back.
    private async Task ForgetRemovalsAsync(NodeScope scope, Func<Removal, bool> hasId)
    {
        foreach (var (key, _) in mirror.Registry.Removals.Find(one => hasId(one) && scope.HasSuffered(one)))
        {
            await mirror.ReachAsync((await store.CommitAsync([], [StoredKeys.Delete(key), StoredKeys.RaiseVersion])).Revision.Value);
        }
    }

    private async Task<ulong> ChangeAsync(NodeScope scope, Func<RegistryPlanner, Plan> decide)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var plan = mirror.Read(registry => decide(new(registry, scope)));
            if (plan.Writes.Length == 0)
            {
                return mirror.Revision;
            }

            // A failure raises the version too. When the mirror has seen that, it knows what was different.
            WriteOperation?[] writes = [.. plan.Writes, plan.Removal?.Put(), plan.IsNews ? StoredKeys.RaiseVersion : null];
            var result = await store.CommitAsync(plan.Conditions, writes.OfType<WriteOperation>(), [StoredKeys.RaiseVersion]);
            if (result.Succeeded)
            {
                if (plan.Removal is { } removal)
                {
                    LogRemoved(logger, removal.Remover, removal.Registration.Key);
                }

                return result.Revision.Value;
            }

            await mirror.ReachAsync(result.Revision.Value);
        }

        throw RefusedException.Failed($"others have changed this service {MaxAttempts} times in a row. Nothing was written. Try again");
    }

    [LoggerMessage(7113, LogLevel.Warning, "Host {Host} has deregistered {Instance} of another host, or a check of it")]
    private static partial void LogRemoved(ILogger logger, string host, string instance);

    [LoggerMessage(7114, LogLevel.Warning, "Host {Host} registers the ID that it has deregistered, so that is undone for {Instance}")]
    private static partial void LogUndone(ILogger logger, string host, string instance);

    [LoggerMessage(7115, LogLevel.Warning, "Cannot bring back {Instance}, which another host has deregistered: {Reason}")]
    private static partial void LogNotUndone(ILogger logger, string instance, string reason);
}
