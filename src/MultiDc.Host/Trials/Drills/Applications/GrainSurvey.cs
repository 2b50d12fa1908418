namespace MultiDc.Trials.Drills.Applications;

/// <summary>
/// Finds out when all grains of a cluster answer again after the loss of a silo. It calls active and new grains from a silo of that
/// cluster, from an Orleans client of it, and from another cluster.
/// </summary>
internal sealed class GrainSurvey(ApplicationClusters clusters, DrillStage stage, string cluster, string id) : IDisposable
{
    private readonly DrillProcess client = clusters.StartClient(cluster);

    private DrillProcess[] Callers => [client, clusters[cluster], clusters[clusters.Names.First(other => other != cluster)]];

    /// <summary>Activates grains in the silo that will be lost, and lets all callers cache where they are.</summary>
    public async Task ActivateAsync(DrillProcess victim)
    {
        if (await victim.SendAsync($"host {cluster} active-{id}", stage.Stop) == "0")
        {
            throw new DrillFailedException($"Orleans has placed none of the grains on the silo of {cluster} that is to be lost");
        }

        await Task.WhenAll(Callers.Select(caller => caller.SendAsync($"reach {cluster} active-{id}", stage.Stop)));
    }

    public Task WaitForAllAsync() =>
        Task.WhenAll(Callers.Select((caller, number) => caller.SendAsync($"reach {cluster} active-{id} new-{id}-{number}", stage.Stop)));

    public void Dispose() => client.Dispose();
}
