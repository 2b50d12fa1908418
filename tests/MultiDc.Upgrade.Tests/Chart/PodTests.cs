using k8s.Models;
using MultiDc.Client;
using MultiDc.Testing;
using Xunit.Abstractions;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>Real silos, run from the image and the chart's pod specifications. This needs root.</summary>
[Trait("Tier", "long")]
public sealed class PodTests(ControlPlane plane, ITestOutputHelper output) : IClassFixture<ControlPlane>, IDisposable
{
    /// <summary>What kubectl prints if a silo answers the API server's proxy with status 503.</summary>
    private const string RefusalThroughProxy =
        "Error from server (ServiceUnavailable): the server is currently unable to handle the request";

    private const string WithRedis =
        "datacenters[0].redisSecret=redis-east,datacenters[1].redisSecret=redis-west,datacenters[2].redisSecret=redis-north";

    private readonly TemporaryFolder folder = new();
    private readonly string space = $"pods-{Guid.NewGuid():N}";
    private readonly int redisPort = TestPorts.Next();

    public void Dispose() => folder.Dispose();

    [EarlierReleaseTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Silos_survive_an_upgrade_an_eviction_and_the_loss_of_all_pods(bool hasRedis)
    {
        var images = new Dictionary<string, ContainerImage>
        {
            ["previous"] = await ContainerImage.BuildAsync(folder.File("images"), await Release.PreviousAsync()),
            ["today"] = await ContainerImage.BuildAsync(folder.File("images"), Release.Today),
        };
        await using var network = await PodNetwork.CreateAsync();
        await using var redis = new TestProcess(
            "redis-server", "--bind", PodNetwork.NodeAddress, "--port", $"{redisPort}", "--requirepass", space, "--save", "").Start();
        var notes = await plane.InstallAsync(
            space, plane.ZoneValues, "--set", "image.tag=previous,consul.enabled=true,dns.enabled=true",
            "--set", hasRedis ? WithRedis : "");
        await CreateSecretsAsync();
        await using var kubelet = new Kubelet(plane, space, network, images, output);
        await kubelet.StartAsync();
        await await Task.WhenAny(kubelet.Loop, OperateAsync(kubelet, notes, hasRedis));
    }

    private async Task OperateAsync(Kubelet kubelet, string notes, bool hasRedis)
    {
        await TestAsync();
        await using var client = await MultiDcConnection.ConnectAsync(ConnectionStringIn(notes, kubelet));
        await using var writes = new AcknowledgedWrites(client);
        await writes.WaitForMoreAsync();

        kubelet.MostDown = 0;
        await UpgradeAsync("--set", "image.tag=today");
        Assert.All(kubelet.Serving, static pod => Assert.EndsWith(":today", pod.Container.Image));
        await InspectAsync(kubelet);

        var east = kubelet.Serving.Single(static pod => pod.Pod.Name() == "multidc-east-0");
        await Until.SeenAsync(AskForLinksAsync, static answer => answer.Output.Trim() == "safe");
        await Until.SeenAsync(() => plane.TryEvictAsync(space, "multidc-east-0"), static isEvicted => isEvicted);
        Assert.False(await plane.TryEvictAsync(space, "multidc-west-0"));
        await Until.SeenAsync(AskForLinksAsync, static answer => answer.Error.Contains(RefusalThroughProxy));
        await ReplacedAsync(kubelet, [east]);
        await writes.WaitForMoreAsync();
        Assert.Equal(1, kubelet.MostDown);
        Assert.Empty(writes.Failures);

        PodSandbox[] all = [.. kubelet.Serving];
        kubelet.StopSignal = "KILL";
        await plane.RunAsync("kubectl", "delete", "pods", "--all", "--namespace", space);
        await ReplacedAsync(kubelet, all);
        kubelet.StopSignal = "TERM";
        await writes.WaitForMoreAsync();

        if (!hasRedis)
        {
            // The change to Redis, after which two silos share a Service.
            string[] values = ["--values", plane.ZoneValues, "--set", "image.tag=today,datacenters[0].redisSecret=redis-east"];
            await UpgradeAsync(values);
            await UpgradeAsync([.. values, "--set", "datacenters[0].silos=2"]);
            await Until.SeenAsync(
                () => kubelet.Serving.First().Exec("multidc", "silo", "list").RunAsync(),
                static list => list.ExitCode == 0 && list.Output.Contains("multidc-east-1"));
            await writes.WaitForMoreAsync();
        }

        output.WriteLine($"{await writes.VerifyAsync()} acknowledged writes were read back, and {writes.Failures.Count} had failed");
    }

    private async Task InspectAsync(Kubelet kubelet)
    {
        var process = $"/proc/{kubelet.ProcessOf(kubelet.Serving.First())}";
        Assert.Contains("Uid:\t1654\t1654", await File.ReadAllTextAsync($"{process}/status"));
        var fileInContainer = Path.Combine(process, "root", "opt", "file");
        Assert.Contains("Read-only", Assert.Throws<IOException>(() => File.WriteAllText(fileInContainer, "")).Message);
        Assert.Contains("safe: all replicas run", await ExecAsync(kubelet, "status", "--wait", "safe"));
        Assert.Contains("All silos run on one machine", (await kubelet.Serving.First().Exec("multidc", "doctor").RunAsync()).Output);

        // "kubectl port-forward" connects to the pod's loopback address.
        await ExecAsync(
            kubelet, "status", "--gateway", "west=127.0.0.1:30000", "--ca", "/etc/multidc/ca.pem", "--identity", "/etc/multidc/silo.pem");

        var service = kubelet.Hosts[$"multidc-east.{space}.svc"];
        Assert.Equal("ns.consul.\n", await plane.RunAsync("dig", $"@{service}", "+tcp", "+short", "consul", "NS"));
        foreach (var page in new[] { "8090/metrics", "8090/", "8501/v1/catalog/datacenters" })
        {
            await plane.RunAsync(
                "curl", "--fail", "--cacert", folder.File("certs/ca.pem"), "--cert", folder.File("certs/admin.pem"),
                "--connect-to", $"::{service}:", $"https://east.dc.multidc:{page}");
        }
    }

    private static async Task<string> ExecAsync(Kubelet kubelet, params string[] arguments)
    {
        var west = kubelet.Serving.Single(static pod => pod.Pod.Name() == "multidc-west-0");
        return (await west.Exec(["multidc", .. arguments, "--timeout", "120"]).RunAsync()).EnsureSuccess().Output;
    }

    private async Task ReplacedAsync(Kubelet kubelet, PodSandbox[] former)
    {
        await Until.SeenAsync(() => Task.FromResult(kubelet.Serving.Except(former).Count()), static count => count == 3);
        await TestAsync();
    }

    // As the rollout Job does.
    private Task<ProcessResult> AskForLinksAsync() => plane.Tool(
        "kubectl", "get", "--raw", $"/api/v1/namespaces/{space}/pods/https:multidc-west-0:8090/proxy/health/safe?links").RunAsync();

    private Task<string> TestAsync() => plane.RunAsync("helm", "test", "multidc", "--namespace", space);

    private async Task UpgradeAsync(params string[] options) => output.WriteLine(
        await plane.RunAsync(Repository.PathOf("infra", "deploy", "upgrade.sh"), ["multidc", "--namespace", space, .. options]));

    private string ConnectionStringIn(string notes, Kubelet kubelet)
    {
        var printed = notes.Split('\n').Single(static line => line.Contains("Gateways=")).Trim();
        return kubelet.Hosts.Aggregate(printed, static (text, host) => text.Replace(host.Key, host.Value))
            .Replace("ca.pem", folder.File("certs/ca.pem")).Replace("app.pem", folder.File("certs/admin.pem")) + ";Timeout=60";
    }

    private async Task CreateSecretsAsync()
    {
        (await Release.Today.Command(["certs", "init", .. ControlPlane.Datacenters, "--folder", folder.File("certs")]).RunAsync())
            .EnsureSuccess();
        string[] create = ["create", "secret", "generic", "--namespace", space];
        var files = ControlPlane.Datacenters.Append("ca").Select(name => $"--from-file={folder.File($"certs/{name}.pem")}");
        await plane.RunAsync("kubectl", [.. create, "multidc", $"--from-literal=silo-key={Guid.NewGuid()}", .. files]);
        foreach (var name in ControlPlane.Datacenters)
        {
            await plane.RunAsync(
                "kubectl", [.. create, $"redis-{name}", $"--from-literal=redis={PodNetwork.NodeAddress}:{redisPort},password={space}"]);
        }
    }
}
