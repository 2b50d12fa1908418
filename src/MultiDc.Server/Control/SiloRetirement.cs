using MultiDc.Client.Health;
using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Control;

/// <summary>Forgets silos of this datacenter that never come back, and removes those that have no replicas any more.</summary>
internal sealed partial class SiloRetirement(
    SystemShards shards, IDatacenterLinks links, ISiloTopology topology, ISiloStores stores, SiloAuthenticator gate, TimeProvider time,
    ILogger<SiloRetirement> logger)
{
    private const int ShardsAtOnce = 64;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Retires the silo's store, if nothing speaks against it.</summary>
    /// <param name="silo">The silo's name. For a silo that was never registered: the id of its store.</param>
    public Task<ForgetSiloReply> ForgetAsync(string silo) => RetireAsync(silo, isRemoval: false);

    /// <summary>Retires the store of a silo that was drained. The silo may still run, but takes no replicas any more.</summary>
    public Task<ForgetSiloReply> RemoveAsync(string silo) => RetireAsync(silo, isRemoval: true);

    private async Task<ForgetSiloReply> RetireAsync(string silo, bool isRemoval)
    {
        var records = shards.GetRecords(Patience);
        var register = new ReplicaHomes(records);
        var isWriting = false;
        try
        {
            var ring = await records.GetRingAsync();
            var registered = await register.ListAsync(links.Local, ring);
            var settings = await records.GetAsync(BalanceSettings.KeyOf(links.Local)) is { } stored
                ? BalanceSettings.Deserialize(stored.Span)
                : BalanceSettings.Default;

            // After the register, or the store of a silo that starts meanwhile could be taken for the lost one.
            var silos = topology.SilosOf(links.Local);
            var ids = await stores.GetStoresAsync(silos);
            var plan = RetirementPlan.For(
                links.Local, silo, registered,
                [.. silos.Select((one, i) => new RunningStore(one.Name, ids[i]))], ring.Keyspaces.Concat(ring.AllGroups),
                isRemoval ? settings.Leaving : null);
            if (plan.Refusal is { } refusal)
            {
                return new(refusal, false, 0);
            }

            if (plan.IsDone)
            {
                return isRemoval ? await EndDrainAsync(records, silo, new(null, true, plan.Replicas)) : new(null, true, plan.Replicas);
            }

            if ((await FindNeededAsync(plan.StoreId, registered, ring)
                ?? await new DroppedStores(register).FindNeedAsync(plan.StoreId, registered, ring)) is { } needed)
            {
                return ForgetSiloReply.Rejected(RejectionReason.PreconditionFailed, needed);
            }

            isWriting = true;
            if (!await register.ForgetAsync(plan.StoreId))
            {
                return new(new Unknown("the ring's shard did not confirm it. Rerun the command"), false, 0);
            }

            LogForgotten(logger, silo, links.Local, plan.StoreId, plan.Replicas);
            return isRemoval ? await EndDrainAsync(records, silo, new(null, false, plan.Replicas)) : new(null, false, plan.Replicas);
        }
        catch (RingUnavailableException exception)
        {
            if (!isRemoval && !isWriting && await stores.GiveUpRivalAsync(topology.SilosOf(links.Local), silo))
            {
                // There is no ring. The silos here have waited for that one, because it may have founded the system.
                LogGivenUp(logger, silo, links.Local);
                return new(null, false, 0);
            }

            var why = $"no majority of the ring answers: {exception.Message}";
            return isWriting ? new(new Unknown(why), false, 0) : ForgetSiloReply.Rejected(RejectionReason.Unavailable, why);
        }
        catch (FormatException exception)
        {
            return ForgetSiloReply.Rejected(RejectionReason.Unavailable, $"a record of the ring is not readable: {exception.Message}");
        }
    }

    // Otherwise replicas would leave a new silo of this name.
    private async Task<ForgetSiloReply> EndDrainAsync(RingRecords records, string silo, ForgetSiloReply done)
    {
        var key = BalanceSettings.KeyOf(links.Local);
        if (await records.GetAsync(key) is not { } stored)
        {
            return done;
        }

        var settings = BalanceSettings.Deserialize(stored.Span);
        var left = settings.Leaving.RemoveAll(one => one == silo || one == $"{links.Local}/{silo}");
        return left.Length == settings.Leaving.Length
            || await records.TryReplaceAsync(key, stored, (settings with { Leaving = left }).Serialize(), null)
                ? done
                : new(new Unknown("the silo is removed, but a new one of its name would be drained. Rerun the command"), false, 0);
    }

    // If a shard has no leader without the lost store, that may hold the last copy of acknowledged writes. So it must keep its place. The
    // ring's own shard has a leader, because it has just answered. The other shards of a split have only copies.
    private async Task<string?> FindNeededAsync(Guid lost, RegisteredStores registered, RingSnapshot ring)
    {
        var check = new ShardCheck(links, shards.Router, time) { Sign = gate.Sign };
        var keyspaces = ring.Keyspaces
            .SelectMany(static keyspace => keyspace.HasRegisters ? keyspace.Acceptors : [keyspace], static (owner, one) => (owner, one))
            .ToDictionary(static at => at.one.Group, static at => at.owner);
        foreach (var some in registered.Homes.Where(home => home.Value == lost).Chunk(ShardsAtOnce))
        {
            var problems = await Task.WhenAll(some.Select(async home =>
                ReplicaAddress.TryParse(home.Key, out var replica) && keyspaces.TryGetValue(replica.Shard.Keyspace, out var keyspace)
                    ? await DescribeNeedAsync(keyspace, replica.Shard) : null));
            if (Array.Find(problems, static problem => problem is not null) is { } first)
            {
                return first;
            }
        }

        return null;

        async Task<string?> DescribeNeedAsync(KeyspaceDescriptor keyspace, ShardId shard) => keyspace.HasRegisters
            ? await check.CheckAcceptorsAsync(keyspace, Patience, CancellationToken.None) is (false, var lacks)
                ? $"keyspace '{keyspace.Name}' has no majority of its acceptors without this silo, whose disk may hold the last copy of "
                    + $"its data: {string.Join(", ", lacks)}"
                : null
            : await check.FindProblemAsync(keyspace, shard.Number, Patience, CancellationToken.None) is { } problem
                ? $"shard {shard} has no leader without this silo, whose disk may hold the last copy of its data: {problem}"
                : null;
    }

    [LoggerMessage(
        1045, LogLevel.Warning,
        "An operator says that silo {Silo} of datacenter {Datacenter} never comes back. So a silo without data may found the system")]
    private static partial void LogGivenUp(ILogger logger, string silo, DatacenterId datacenter);

    [LoggerMessage(
        1128, LogLevel.Information,
        "Silo {Silo} of datacenter {Datacenter} is forgotten. Its store {StoreId} is retired, and {Replicas} replicas get another silo")]
    private static partial void LogForgotten(ILogger logger, string silo, DatacenterId datacenter, Guid storeId, int replicas);
}
