namespace MultiDc.Trials.Drills.Gray;

/// <summary>Moves a system's leaders to dc1 before a fault, and finds out later what has become of them.</summary>
internal sealed class GrayLeaders(DrillStage stage, string observer)
{
    private Dictionary<string, string> etcdMembers = [];
    private long etcdTerm;
    private ReplicaView? before;

    public Task GatherAsync(string store) =>
        stage.UntilAsync($"the leaders of {store} did not stay in {GrayFault.Leading}", store == EtcdStore.Name ? TryEtcdAsync : TryAsync);

    public async Task<LeaderFigures> MeasureAsync(string store)
    {
        if (store == EtcdStore.Name)
        {
            var status = await EtcdStatusAsync(observer);
            return new(Count(name => etcdMembers[name] == status.Leader ? 1 : 0), status.Term - etcdTerm);
        }

        var view = await stage.ViewAsync(observer);
        var newTerms = Math.Max(view.Terms, before!.Terms) - before.Terms;
        return new(Count(name => view.LedBy(name).Length), (double)newTerms / before.Shards);
    }

    private Dictionary<string, int> Count(Func<string, int> count) => stage.System.Datacenters.ToDictionary(static name => name, count);

    private Task<EtcdStatus> EtcdStatusAsync(string datacenter) => stage.Observers[datacenter].AskAsync(new EtcdStatusOrder(), stage.Stop);

    private async Task<bool> TryAsync()
    {
        before = await stage.ViewAsync(observer);
        if (before.Shards > 0 && before.LedBy(GrayFault.Leading).Length == before.Shards)
        {
            return true;
        }

        await stage.Observers[GrayFault.Leading].OrderAsync(new GatherLeadersOrder(DrillWorkload.Keyspace), stage.Stop);
        return false;
    }

    private async Task<bool> TryEtcdAsync()
    {
        var statuses = await Task.WhenAll(stage.System.Datacenters.Select(EtcdStatusAsync));
        etcdMembers = stage.System.Datacenters.Zip(statuses.Select(static status => status.Member)).ToDictionary();
        etcdTerm = statuses.Max(static status => status.Term);
        if (statuses.All(status => status.Leader == etcdMembers[GrayFault.Leading]))
        {
            return true;
        }

        await stage.OrderAllAsync([.. stage.Observers.Values], _ => new EtcdHandOverOrder(etcdMembers[GrayFault.Leading]));
        return false;
    }
}
