using MultiDc.CommandLine;
using MultiDc.Ring;
using MultiDc.Trials.Bench;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>The configuration file of a process's datacenter, and the address of the member of etcd there.</summary>
internal sealed record GraySettings(string Configuration, string? EtcdUrl);

/// <summary>Starts puts and gets at fixed rates per second, and writers that each wait for their previous put.</summary>
internal sealed record StartCallsOrder(string Store, string Keyspace, int ValueBytes, double PutRate, double GetRate, int Writers) : Order;

/// <summary>Ends the load on all systems, and returns the calls of each.</summary>
internal sealed record StopCallsOrder : Order<Dictionary<string, GrayCall[]>>;

/// <summary>Checks the puts of a system's stopped loads, and forgets these loads.</summary>
internal sealed record ReadBackOrder(string Store) : Order<ReadBack>;

/// <summary>Moves a keyspace's leaders to the process's datacenter, and sets the policy to <c>auto</c>.</summary>
internal sealed record GatherLeadersOrder(string Keyspace) : Order;

/// <summary>Returns the seconds until <c>multidc status</c> calls a datacenter degraded, or null if it does not in time.</summary>
internal sealed record AwaitDegradedOrder(string Datacenter, int Seconds) : Order<double?>;

/// <summary>Waits until <c>multidc status</c> names no slow silo. Returns false if it keeps doing so.</summary>
internal sealed record AwaitRecoveredOrder : Order<bool>;

/// <summary>Returns the status of the local member of etcd.</summary>
internal sealed record EtcdStatusOrder : Order<EtcdStatus>;

/// <summary>Makes the local member of etcd hand its leadership over, if it leads.</summary>
internal sealed record EtcdHandOverOrder(string Member) : Order;

/// <summary>A process of <c>multidc drill gray</c> that calls MultiDc and etcd from one datacenter.</summary>
internal sealed class GrayPart(DrillSurroundings surroundings) : IDrillPart
{
    public const string Name = "gray";

    // A silo that was degraded may refuse leaders for two minutes.
    private static readonly TimeSpan GatherTimeout = TimeSpan.FromMinutes(3);

    private readonly TimeProvider time = TimeProvider.System;
    private readonly EtcdStore? etcd = surroundings.Read<GraySettings>().EtcdUrl is { } url ? new(url, TimeProvider.System) : null;
    private readonly Dictionary<string, GrayCallers> running = [];
    private readonly List<KeyValuePair<string, GrayCallers>> stopped = [];

    private EtcdStore Etcd => etcd ?? throw new DrillFailedException("these datacenters have no etcd");

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case StartCallsOrder start:
                IGrayStore store = start.Store == EtcdStore.Name ? Etcd : new MultiDcStore(surroundings.Client, start.Keyspace);
                running.Add(start.Store, new(store, start, surroundings.Datacenter, surroundings.StartedAt, time));
                running[start.Store].Start();
                return Answer.Done;
            case SuccessesOrder successes:
                return successes.Answer([.. running.Values.Select(static callers => callers.Successes)]);
            case StopCallsOrder end:
                return end.Answer(await StopAsync());
            case ReadBackOrder read:
                return read.Answer(await ReadBackAsync(read.Store));
            case GatherLeadersOrder gather:
                await GatherAsync(gather.Keyspace, stop);
                return Answer.Done;
            case AwaitDegradedOrder wait:
                return wait.Answer(await new StatusPoll(surroundings, time).UntilDegradedAsync(wait.Datacenter, wait.Seconds, stop));
            case AwaitRecoveredOrder recovery:
                return recovery.Answer(await new StatusPoll(surroundings, time).UntilRecoveredAsync(stop));
            case EtcdStatusOrder status:
                return status.Answer(await Etcd.GetStatusAsync());
            case EtcdHandOverOrder handOver:
                await Etcd.HandOverAsync(handOver.Member);
                return Answer.Done;
            default:
                return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        etcd?.Dispose();
    }

    private async Task<Dictionary<string, GrayCall[]>> StopAsync()
    {
        var calls = await Task.WhenAll(running.Select(static async load => KeyValuePair.Create(load.Key, await load.Value.StopAsync())));
        stopped.AddRange(running);
        running.Clear();
        return calls.ToDictionary();
    }

    private async Task<ReadBack> ReadBackAsync(string store)
    {
        var results = await Task.WhenAll(stopped.Where(load => load.Key == store).Select(static load => load.Value.ReadBackAsync()));
        stopped.RemoveAll(load => load.Key == store);
        return ReadBack.Sum(results);
    }

    private async Task GatherAsync(string keyspace, CancellationToken stop)
    {
        try
        {
            var placer = new LeaderPlacer(surroundings.Client, surroundings.Links, time, GatherTimeout);
            DatacenterId here = new(surroundings.Datacenter);
            await AlterAsync(new() { PreferredLeaders = [here] });
            await placer.PlaceAsync(keyspace, [here], stop);
            await AlterAsync(new() { LeaderPolicy = LeaderPolicy.Auto });
        }
        catch (CommandException exception)
        {
            throw new DrillFailedException(exception.Message);
        }

        async Task AlterAsync(KeyspaceChange change)
        {
            if (await surroundings.Client.AlterKeyspaceAsync(keyspace, change, stop) is not Applied and var result)
            {
                throw new DrillFailedException($"could not change the leader policy of keyspace '{keyspace}': {result}");
            }
        }
    }
}
