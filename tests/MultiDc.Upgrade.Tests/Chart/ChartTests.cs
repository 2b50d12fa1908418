using System.Net;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>What Helm and the control plane make of the chart.</summary>
[Trait("Group", "operations")]
public sealed partial class ChartTests : IClassFixture<SimulatedCluster>
{
    private readonly SimulatedCluster cluster;
    private readonly ControlPlane plane;

    public ChartTests(SimulatedCluster cluster)
    {
        this.cluster = cluster;
        plane = cluster.Plane;
        cluster.Answer = (HttpStatusCode.OK, "safe\n");
    }

    [Fact]
    public async Task In_three_zones_each_silo_is_scheduled_into_its_own_and_only_one_can_be_evicted()
    {
        var notes = await plane.InstallAsync("zones", plane.ZoneValues, "--set", "consul.enabled=true,dns.enabled=true");
        Assert.Contains("Gateways=east=multidc-east.zones.svc:30000,west=multidc-west.zones.svc:30000,north=", notes);
        Assert.All((await plane.Api.CoreV1.ListNamespacedServiceAsync("zones")).Items, static service =>
            Assert.Equal(("ClusterIP", true), (service.Spec.Type, service.Spec.PublishNotReadyAddresses)));
        foreach (var pod in await ScheduledAsync("zones", 3))
        {
            Assert.StartsWith(ControlPlane.ZoneOf(pod.GetLabel("multidc/datacenter")), pod.Spec.NodeName);
            await plane.ReportAsync(pod, "Running", isReady: true);
        }

        Assert.Contains("datacenters[0].redisSecret", await RefusalOfAsync("datacenters[0].silos=2,datacenters[0].redisSecret=r"));
        Assert.Contains("set allowScaleDown=west:0", await RefusalOfAsync("datacenters[1].name=south"));
        Assert.Contains("clusterId cannot change", await RefusalOfAsync("clusterId=other"));

        await Until.SeenAsync(() => plane.TryEvictAsync("zones", "multidc-east-0"), static isEvicted => isEvicted);
        Assert.False(await plane.TryEvictAsync("zones", "multidc-west-0"));

        // A datacenter without any pod is down too.
        await plane.RunAsync("kubectl", "scale", "statefulset", "multidc-east", "--replicas", "0", "--namespace", "zones");
        await plane.RunAsync("kubectl", "wait", "sts/multidc-east", "--for", "jsonpath={.status.observedGeneration}=2", "-n", "zones");
        await plane.Api.CoreV1.DeleteNamespacedPodAsync("multidc-east-0", "zones", gracePeriodSeconds: 0);
        await plane.RunAsync("kubectl", "wait", "pdb/multidc", "--for", "jsonpath={.status.expectedPods}=2", "--namespace", "zones");
        Assert.False(await plane.TryEvictAsync("zones", "multidc-west-0"));

        async Task<string> RefusalOfAsync(string values) => (await plane.Tool(
            "helm", "upgrade", "multidc", ControlPlane.ChartFolder, "--namespace", "zones", "--values", plane.ZoneValues, "--set", values)
            .RunAsync()).Error;
    }

    [Fact]
    public async Task In_three_clusters_each_release_has_one_datacenter_behind_an_internal_load_balancer()
    {
        foreach (var name in ControlPlane.Datacenters)
        {
            await plane.InstallAsync(name, plane.ClusterValues, "--set", $"only={name}");
            var pod = Assert.Single(await ScheduledAsync(name, 1));
            var settings = JsonNode.Parse(pod.GetAnnotation("multidc/settings"))!["MultiDc"]!;
            Assert.Equal(name, $"{settings["Datacenter"]}");
            Assert.Equal(
                ControlPlane.Datacenters.Select(one => one == name ? $"multidc-{one}.{one}.svc:30000" : $"multidc.{one}.example.com:30000"),
                settings["Datacenters"]!.AsArray().Select(static one => $"{one!["Gateways"]![0]}"));
            var balancer = await plane.Api.CoreV1.ReadNamespacedServiceAsync($"multidc-{name}-gateway", name);
            Assert.Equal("Internal", balancer.GetAnnotation("networking.gke.io/load-balancer-type"));
            Assert.Equal(30000, Assert.Single(balancer.Spec.Ports).Port);
        }
    }

    [Fact]
    public async Task An_upgrade_replaces_a_silo_that_cannot_start_and_stops_when_the_system_is_not_safe()
    {
        string[] clusters = ["first", "second"];
        foreach (var (name, datacenter) in clusters.Zip(ControlPlane.Datacenters))
        {
            await plane.InstallAsync(name, plane.ClusterValues, "--set", $"only={datacenter},allowScaleDown={datacenter}:1");
            await plane.RunAsync("kubectl", "config", "set-context", name, "--cluster=check", "--user=admin", $"--namespace={name}");
        }

        var east = (await ScheduledAsync("first", 1))[0];
        await plane.ReportAsync(east, "Running", isReady: true);
        await ReportWaitingAsync((await ScheduledAsync("second", 1))[0], "CrashLoopBackOff");
        var script = plane.Tool(
            Repository.PathOf("infra", "deploy", "upgrade.sh"), "multidc", "--context=first", "--context", "second",
            "--set", "image.tag=new");
        await using var upgrade = script.Start();
        await upgrade.WaitForLineAsync("deleted multidc-west-0");
        var test = await Until.SeenAsync(
            () => plane.Api.CoreV1.ListNamespacedPodAsync("first", fieldSelector: "metadata.name=multidc-test"),
            static pods => pods.Items.Count > 0);
        await plane.ReportAsync(test.Items[0], "Failed", isReady: false);
        Assert.Equal(75, (await upgrade.WaitForExitAsync()).ExitCode);
        Assert.Null(Assert.Single(await plane.SilosAsync("first")).DeletionTimestamp());

        // The earlier values are kept, except for the permission to remove silos.
        var values = JsonNode.Parse(await plane.RunAsync("helm", "get", "values", "multidc", "--namespace", "first", "--output", "json"))!;
        Assert.Equal(("east", ""), ($"{values["only"]}", $"{values["allowScaleDown"]}"));

        // While the new values have not worked in one cluster, no silo of another gets them.
        await plane.Api.CoreV1.DeleteNamespacedPodAsync("multidc-west-0", "second", gracePeriodSeconds: 0);
        await ScheduledAsync("second", 1);
        await ReportWaitingAsync(east, "CrashLoopBackOff");
        await using var again = script.Start();
        Assert.Contains("left alone until multidc-west-0", await again.WaitForLineAsync("multidc-east-0"));
        Assert.Null(Assert.Single(await plane.SilosAsync("first")).DeletionTimestamp());
    }

    [Fact]
    public async Task Silos_never_share_a_node()
    {
        await plane.InstallAsync("crowded", plane.ZoneValues, "--set", "datacenters[0].silos=3,datacenters[0].redisSecret=redis");
        await Until.SeenAsync(() => plane.SilosAsync("crowded"), static pods => pods.Any(static pod =>
            pod.Status.Conditions?.Any(static one => one.Message?.Contains("2 node(s) didn't match pod anti-affinity") == true) == true));
        Assert.Distinct((await ScheduledAsync("crowded", 4)).Select(static pod => pod.Spec.NodeName));
    }

    [Fact]
    public async Task Certificates_monitoring_backups_and_large_numbers_are_rendered()
    {
        var rendered = await plane.RunAsync(
            "helm", "template", "multidc", ControlPlane.ChartFolder, "--values", plane.ZoneValues,
            "--set", "certManager.issuerRef.name=ca,monitoring.tlsSecret=prometheus,backup.to=s3://backups/shop",
            "--set-json", "settings.MultiDc.StoreReserveBytes=1073741824",
            "--set-file", $"monitoring.alerts={Repository.PathOf("infra", "monitoring", "alerts.yml")}");
        Assert.Contains("secretName: multidc-west-tls", rendered);
        Assert.Contains("name: \"multidc-west-tls\"", rendered);
        Assert.Contains("commonName: \"admin\"", rendered);
        Assert.Contains("serverName: \"north.dc.multidc\"", rendered);
        Assert.Contains("alert: MultiDcSystemDown", rendered);
        Assert.Contains("{ key: credentials, path: credentials }", rendered);
        Assert.Contains("\"StoreReserveBytes\": 1073741824", rendered);
    }

    [Theory]
    [InlineData("replicas=3", "'replicas'")]
    [InlineData("image.repository=", "/image/repository")]
    [InlineData("clusterId=a;b", "/clusterId")]
    [InlineData("storage.size=20GB", "/storage/size")]
    [InlineData("resources.limits.memory=4m", "/resources/limits/memory")]
    [InlineData("datacenters[1].name=West", "/datacenters/1/name")]
    [InlineData("datacenters[1].name=east", "datacenters[1].name")]
    [InlineData("datacenters[1].zone=eu-central-1a", "datacenters[1].zone")]
    [InlineData("datacenters[2].silos=2", "datacenters[2].redisSecret")]
    [InlineData("datacenters[0].redisSecret=r,datacenters[1].redisSecret=r", "datacenters[1].redisSecret")]
    [InlineData("datacenters[0].witness=true,datacenters[1].witness=true", "witness")]
    [InlineData("datacenters[0].gateway=a:70000", "datacenters[0].gateway")]
    [InlineData("only=east", "datacenters[0].gateway")]
    [InlineData("only=south,datacenters[0].gateway=a:1,datacenters[1].gateway=b:1,datacenters[2].gateway=c:1", "only: south")]
    [InlineData("backup.to=/mnt/backups", "/backup/to")]
    [InlineData("backup.to=s3://a/b,backup.existingClaim=c", "backup.existingClaim")]
    [InlineData("monitoring.alerts=alerts.yml", "monitoring.alerts")]
    [InlineData("settings.Silo.gatewayPort=1", "settings.Silo.gatewayPort")]
    [InlineData("settings.MultiDc.Access.Mode=Off,settings.MultiDc.access.mode=Report", "settings.MultiDc.Access.Mode is set twice")]
    [InlineData("settings.MultiDc.Access.Mode=false", "set settings.MultiDc.Insecure")]
    [InlineData("settings.MultiDc.tls.mode=Dial", "set settings.MultiDc.Insecure")]
    [InlineData("settings.MultiDc.tls.mode=Dial,settings.MultiDc.Insecure=true", "needs settings.MultiDc.Access.Mode Off")]
    [InlineData("settings.MultiDc.Access.Mode=Report,settings.MultiDc.Insecure=true,consul.enabled=true", "consul.enabled needs Enforce")]
    [InlineData("settings.Silo.Postgres=Host=db;Password=hush", "settings.Silo.Postgres contains a password")]
    [InlineData("settings.MultiDc.Backup.To=s3://user:hush@backups/shop", "settings.MultiDc.Backup contains a password")]
    [InlineData("backup.to=azure://backups/shop?sv=1&sig=hush", "backup.to contains credentials")]
    [InlineData("allowScaleDown=east", "such as east:1")]
    [InlineData("allowScaleDown=east:1,datacenters[0].redisSecret=r,datacenters[0].silos=3", "these values keep 3 silos of east")]
    [InlineData("allowScaleDown=east:0", "these values keep 1 silos of east")]
    [InlineData("rollout.image=kubectl,rollout.ignoreLinks=true", "set rollout.ignoreLinks=change-")]
    [InlineData("trustBundle.configMap=a,trustBundle.secret=b", "trustBundle.configMap and trustBundle.secret")]
    public async Task A_wrong_value_is_refused_by_name(string values, string name)
    {
        var result = await plane.Tool("helm", "template", ControlPlane.ChartFolder, "--values", plane.ZoneValues, "--set", values)
            .RunAsync();
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(name, result.Error);
        Assert.DoesNotContain("hush", result.Error);
    }

    private Task<V1Pod[]> ScheduledAsync(string space, int count) => Until.SeenAsync(
        async () => (await plane.SilosAsync(space)).Where(static pod => pod.Spec.NodeName is not null).ToArray(),
        pods => pods.Length >= count);
}
