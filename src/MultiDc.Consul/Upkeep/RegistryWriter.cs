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
        await UndoRemovalsAsync(scope, registration.Id, isOfCheck: false);
        await ForgetRemovalsAsync(scope, registration.Id, isOfCheck: false);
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
        await UndoRemovalsAsync(scope, check.Definition.Id, isOfCheck: true);
        await ForgetRemovalsAsync(scope, check.Definition.Id, isOfCheck: true);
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
        await ForgetRemovalsAsync(scope, checkId, isOfCheck: true);
        return await ChangeAsync(scope, planner => planner.RemoveCheck(checkId));
    }

    public async Task<ulong> DeregisterAsync(NodeScope scope, string serviceId)
    {
        await mirror.CatchUpAsync();
        await ForgetRemovalsAsync(scope, serviceId, isOfCheck: false);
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

    private async Task UndoRemovalsAsync(NodeScope scope, string id, bool isOfCheck)
    {
        foreach (var (key, removal) in scope.FindRemovals(mirror.Registry, id, isOfCheck, areOfOwnHost: false))
        {
            await mirror.ReachAsync(await ChangeAsync(scope, planner => planner.Undo(key, removal)));
            LogUndone(logger, removal.Remover, removal.Registration.Key);
        }
    }

    // What a host says of its own id is newer than what another has removed.
    private async Task ForgetRemovalsAsync(NodeScope scope, string id, bool isOfCheck)
    {
        foreach (var (key, _) in scope.FindRemovals(mirror.Registry, id, isOfCheck, areOfOwnHost: true))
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

    [LoggerMessage(7114, LogLevel.Warning, "Host {Host} registers the ID that it has deregistered, so {Instance} of the other is back")]
    private static partial void LogUndone(ILogger logger, string host, string instance);
}
