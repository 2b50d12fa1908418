using System.Collections.Concurrent;
using System.Net;
using k8s;
using k8s.Models;
using MultiDc.Testing.Links;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>
/// Stands in for the kubelet, kube-proxy and cluster DNS of one namespace. It runs the scheduled pods as real processes, and reports their
/// readiness. It restarts nothing, so a silo that exits on its own fails the test.
/// </summary>
internal sealed class Kubelet(
    ControlPlane plane, string space, PodNetwork network, IReadOnlyDictionary<string, ContainerImage> images, ITestOutputHelper output)
    : IAsyncDisposable
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private readonly TemporaryFolder node = new();
    private readonly CancellationTokenSource stop = new();
    private readonly Dictionary<string, Task> pods = [];
    private readonly List<TcpBalancer> proxies = [];
    private readonly ConcurrentDictionary<PodSandbox, RunningProcess> running = new();

    /// <summary>Ends only if something has failed.</summary>
    public Task Loop { get; private set; } = Task.CompletedTask;

    /// <summary>The addresses of the Services, by their DNS names.</summary>
    public Dictionary<string, string> Hosts { get; } = [];

    /// <summary>The most datacenters that have lacked a serving silo at the same time. A test can reset it.</summary>
    public int MostDown { get; set; }

    /// <summary>The signal that deleted pods receive.</summary>
    public string StopSignal { get; set; } = "TERM";

    public IEnumerable<PodSandbox> Serving =>
        running.Where(static one => !one.Value.HasExited && one.Value.All.Contains("serves on gateway")).Select(static one => one.Key);

    public async Task StartAsync()
    {
        foreach (var service in (await plane.Api.CoreV1.ListNamespacedServiceAsync(space)).Items)
        {
            await PodNetwork.AddServiceAsync(service.Spec.ClusterIP);
            Hosts[$"{service.Name()}.{space}.svc"] = service.Spec.ClusterIP;
            foreach (var port in service.Spec.Ports.Where(static port => port.Protocol == "TCP"))
            {
                proxies.Add(new(new(IPAddress.Parse(service.Spec.ClusterIP), port.Port), () =>
                [
                    .. running.Keys.Where(one => service.Spec.Selector.All(one.Pod.Labels().Contains))
                        .Select(one => new IPEndPoint(one.Address, int.Parse(port.TargetPort.Value))),
                ]));
            }
        }

        await File.WriteAllLinesAsync(node.File("hosts"), Hosts.Select(static host => $"{host.Value} {host.Key}"));
        Loop = Task.Run(RunAsync);
    }

    public int ProcessOf(PodSandbox pod) => running[pod].Id;

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();

        // They end as canceled. The test has seen any earlier failure through Loop.
        await Loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(pods.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(proxies.Select(static proxy => proxy.DisposeAsync().AsTask()));
        node.Dispose();
        stop.Dispose();
    }

    private static async Task<bool> ProbeAsync(PodSandbox pod)
    {
        var probe = pod.Container.ReadinessProbe;
        var port = pod.Container.Ports.Single(one => one.Name == probe.HttpGet.Port.Value).ContainerPort;
        var answer = await new TestProcess(
            "curl", "--silent", "--fail", "--insecure", "--noproxy", "*", "--max-time", $"{probe.TimeoutSeconds}",
            $"{probe.HttpGet.Scheme}://{pod.Address}:{port}{probe.HttpGet.Path}").RunAsync();
        return answer.ExitCode == 0;
    }

    private async Task RunAsync()
    {
        while (true)
        {
            var listed = await plane.Api.CoreV1.ListNamespacedPodAsync(space);
            foreach (var pod in listed.Items.Where(pod => pod.Spec.NodeName is not null && !pods.ContainsKey(pod.Uid())))
            {
                pods[pod.Uid()] = RunPodAsync(pod);
            }

            await Task.WhenAll(pods.Values.Where(static task => task.IsFaulted));
            var up = Serving.DistinctBy(static one => one.Pod.GetLabel("multidc/datacenter")).Count();
            MostDown = Math.Max(MostDown, ControlPlane.Datacenters.Length - up);
            await Task.Delay(Period, stop.Token);
        }
    }

    private async Task RunPodAsync(V1Pod pod)
    {
        var image = images[pod.Spec.Containers.Single().Image.Split(':')[^1]];
        var sandbox = new PodSandbox(plane.Api, pod, image, await network.AddPodAsync(), node.Path);
        await sandbox.PrepareAsync();
        await using var process = sandbox.Start();
        running[sandbox] = process;
        try
        {
            if (pod.Spec.RestartPolicy == "Never")
            {
                var result = await process.WaitForExitAsync().WaitAsync(stop.Token);
                await plane.ReportAsync(pod, result.ExitCode == 0 ? "Succeeded" : "Failed", isReady: false);
            }
            else
            {
                await SuperviseAsync(sandbox, process);
            }
        }
        finally
        {
            running.TryRemove(sandbox, out _);
            output.WriteLine($"== {pod.Name()} at {sandbox.Address}\n{string.Join('\n', process.Lines.TakeLast(200))}");
            await PodNetwork.RemovePodAsync(sandbox.Address);
        }
    }

    private async Task SuperviseAsync(PodSandbox sandbox, RunningProcess process)
    {
        var pod = sandbox.Pod;

        // The API server's proxy, through which the rollout Job asks a silo about its links, needs the pod's address.
        var address = $"{sandbox.Address}";
        await plane.ReportAsync(pod, "Running", isReady: false, address: address);
        var probe = ProbeLaterAsync();
        while ((await plane.Api.CoreV1.ReadNamespacedPodAsync(pod.Name(), space)).DeletionTimestamp() is null)
        {
            Assert.False(process.HasExited, $"{pod.Name()} has exited:\n{process.All}");
            if (probe.IsCompleted)
            {
                await plane.ReportAsync(pod, "Running", await probe, address: address);
                probe = ProbeLaterAsync();
            }

            await Task.Delay(Period, stop.Token);
        }

        await process.SignalAsync(StopSignal);
        await process.WaitForExitAsync();
        await plane.Api.CoreV1.DeleteNamespacedPodAsync(pod.Name(), space, gracePeriodSeconds: 0);

        async Task<bool> ProbeLaterAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(sandbox.Container.ReadinessProbe.PeriodSeconds!.Value), stop.Token);
            return !process.HasExited && await ProbeAsync(sandbox);
        }
    }
}
