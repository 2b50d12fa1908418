using System.Collections.Concurrent;
using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>Reports the silos of a namespace as ready without running them. A pod whose image has the tag "bad" never starts.</summary>
internal sealed class SimulatedPods : IAsyncDisposable
{
    // The API server needs an address to proxy a request. SimulatedCluster answers for it.
    private const string Address = "198.18.2.1";

    private readonly ControlPlane plane;
    private readonly string space;
    private readonly CancellationTokenSource stop = new();
    private readonly Task loop;

    public SimulatedPods(ControlPlane plane, string space)
    {
        this.plane = plane;
        this.space = space;
        loop = Task.Run(RunAsync);
    }

    public ConcurrentQueue<string> Deleted { get; } = new();

    /// <summary>The most of three silos that were down at the same time, since the first deletion.</summary>
    public int MostDown { get; private set; }

    /// <summary>Waits until the running pods have these image tags, in the order of their names.</summary>
    public Task UntilImagesAsync(params string[] tags) => Until.SeenAsync(
        async () => string.Join(' ', (await plane.SilosAsync(space)).Where(static pod => pod.Status.Phase == "Running").Select(TagOf)),
        seen => seen == string.Join(' ', tags));

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await loop;
        stop.Dispose();
    }

    private static string TagOf(V1Pod pod) => pod.Spec.Containers[0].Image.Split(':')[^1];

    private async Task RunAsync()
    {
        while (!stop.IsCancellationRequested)
        {
            var pods = await plane.SilosAsync(space);
            foreach (var pod in pods.Where(static pod => pod.Spec.NodeName is not null))
            {
                if (pod.DeletionTimestamp() is not null)
                {
                    Deleted.Enqueue(pod.Name());
                    await plane.Api.CoreV1.DeleteNamespacedPodAsync(pod.Name(), space, gracePeriodSeconds: 0);
                }
                else if (pod.Status.Phase == "Pending")
                {
                    var starts = TagOf(pod) != "bad";
                    await plane.ReportAsync(pod, "Running", starts, starts, Address, starts ? null : "CrashLoopBackOff");
                }
            }

            if (!Deleted.IsEmpty)
            {
                var up = pods.Count(static pod => pod.Status.Phase == "Running" && pod.DeletionTimestamp() is null);
                MostDown = Math.Max(MostDown, ControlPlane.Datacenters.Length - up);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(500));
        }
    }
}
