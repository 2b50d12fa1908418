using k8s;
using k8s.Models;
using MultiDc.Testing;

namespace MultiDc.Upgrade.Tests.Chart;

// The pods that the Services of a datacenter with several silos lead to.
public sealed partial class ChartTests
{
    [Fact]
    public async Task The_Services_leave_out_a_killed_silo_until_it_is_back()
    {
        const string Space = "routing";
        await plane.InstallAsync(Space, plane.ZoneValues, "--set", $"{Redis},datacenters[0].silos=2,loadBalancer.enabled=true");
        V1Pod[] pods = [.. (await ScheduledAsync(Space, 4)).Where(static pod => pod.GetLabel("multidc/datacenter") == "east")];
        var (redisPort, siloPort, gatewayPort) = (TestPorts.Next(), TestPorts.Next(), TestPorts.Next());
        await using var redis = new TestProcess("redis-server", "--bind", "127.0.0.1", "--port", $"{redisPort}", "--save", "").Start();

        // Neither pod is ever ready, as while another datacenter is down.
        await using var first = await StartAsync(0);
        await UntilRoutedAsync("multidc-east-0");
        await using (var second = await StartAsync(1))
        {
            await UntilRoutedAsync("multidc-east-0 multidc-east-1");
        }

        // Kubernetes still reports the pod as running, as it does on a lost node.
        await UntilRoutedAsync("multidc-east-0");
        Assert.Equal("multidc-east-0 multidc-east-1", await SelectedAsync(Space, "multidc-east-metrics"));
        await using var restarted = await StartAsync(1);
        await UntilRoutedAsync("multidc-east-0 multidc-east-1");

        await plane.Api.CoreV1.DeleteNamespacedPodAsync("multidc-east-0", Space);
        await UntilRoutedAsync("multidc-east-1");
        Assert.DoesNotContain("[1840]", first.All + restarted.All);

        async Task UntilRoutedAsync(string names)
        {
            await Until.SeenAsync(() => SelectedAsync(Space, "multidc-east"), seen => seen == names);
            Assert.Equal(names, await SelectedAsync(Space, "multidc-east-gateway"));
        }

        async Task<RunningProcess> StartAsync(int number)
        {
            var (pod, address) = (pods[number], $"127.0.0.{number + 1}");
            await plane.ReportAsync(pod, "Running", isReady: false, address: address);
            string[] settings =
            [
                $"Silo:Name={pod.Name()}", $"Silo:Address={address}", $"Silo:SiloPort={siloPort}", $"Silo:GatewayPort={gatewayPort}",
                "Silo:Clustering=Redis", $"Silo:Redis=127.0.0.1:{redisPort}", $"MultiDc:DataFolder={plane.PathOf(pod.Uid())}.data",
                "MultiDc:Datacenter=east", "MultiDc:Datacenters:0:Name=east", $"MultiDc:Datacenters:0:Gateways:0=127.0.0.1:{gatewayPort}",
            ];
            var selector = pod.Spec.Containers[0].Env.Single(static variable => variable.Name == "MULTIDC_POD_SELECTOR");
            string[] command = [TestProcess.Dotnet, Release.Today.Silo, "run", .. settings.Select(static one => $"--set={one}")];
            var silo = (await plane.InPodAsync(pod, [$"{selector.Name}={selector.Value}", .. command])).Start();
            await silo.WaitForLineAsync("serves on gateway");
            return silo;
        }
    }

    [Fact]
    public async Task A_silo_without_Redis_stays_in_its_Services_when_silos_are_added_too_early()
    {
        const string Space = "too-early";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "admissionPolicy=false")).EnsureSuccess();
        await ScheduledAsync(Space, 3);

        // Without the policy, nothing sees that the pod has not been replaced. The new silo must not take it out.
        (await ApplyAsync(Space, $"{SixSilos},admissionPolicy=false")).EnsureSuccess();
        var added = (await ScheduledAsync(Space, 6)).Single(static pod => pod.Name() == "multidc-east-1");
        Assert.Equal("multidc-east-0 multidc-east-1", await SelectedAsync(Space, "multidc-east"));
        var selector = added.Spec.Containers[0].Env.Single(static variable => variable.Name == "MULTIDC_POD_SELECTOR").Value;
        var managed = await plane.Api.CoreV1.ListNamespacedPodAsync(Space, labelSelector: selector);
        Assert.Equal("multidc-east-1", Assert.Single(managed.Items).Name());
    }

    [EarlierReleaseFact]
    public async Task A_pod_of_the_previous_chart_stays_in_its_Services_and_alone_until_it_has_Redis()
    {
        const string Space = "previous-single";
        const string Balanced = "loadBalancer.enabled=true";
        await plane.CreateNamespaceAsync(Space);
        var rendered = await plane.RunAsync(
            "helm", "template", "multidc", await PreviousChartAsync(), "-n", Space, "-f", plane.ZoneValues, "--set", Balanced,
            "--skip-tests");
        (await KubectlAsync("apply", Space, [rendered])).EnsureSuccess();
        await ScheduledAsync(Space, 3);
        (await ApplyAsync(Space, $"{Redis},{Balanced}")).EnsureSuccess();
        await Until.SeenAsync(
            () => ApplyAsync(Space, SixSilos, "--dry-run=server"), static result => result.Error.Contains("several silos need Redis"));

        // kubectl continues after a refusal, so each object needs its own.
        await ReplacePodAsync(Space, "multidc-west-0");
        AssertRefused("replace the pod multidc-east-0", await ApplyAsync(Space, $"{SixSilos},{Balanced}"));
        Assert.Equal("1 1 2", await ReplicasAsync(Space));
        Assert.Equal("multidc-east-0", await SelectedAsync(Space, "multidc-east"));
        Assert.Equal("multidc-east-0", await SelectedAsync(Space, "multidc-east-gateway"));

        await ReplacePodAsync(Space, "multidc-east-0");
        await ReplacePodAsync(Space, "multidc-north-0");
        (await ApplyAsync(Space, $"{SixSilos},{Balanced}")).EnsureSuccess();
        await Until.SeenAsync(() => SelectedAsync(Space, "multidc-east"), static seen => seen == "multidc-east-0 multidc-east-1");
    }

    [Fact]
    public async Task The_account_of_a_silo_may_change_only_the_routing_label_of_its_own_datacenter()
    {
        const string Space = "reach";
        const string Label = """{ "metadata": { "labels": { "multidc/clustering": "absent" } } }""";
        await plane.CreateNamespaceAsync(Space);
        await plane.RunAsync("kubectl", "create", "serviceaccount", "own", "--namespace", Space);
        (await ApplyAsync(Space, $"{SixSilos},datacenters[0].serviceAccountName=own")).EnsureSuccess();
        var pods = await ScheduledAsync(Space, 6);
        Assert.Equal(["multidc-north", "multidc-west", "own"], pods.Select(static pod => pod.Spec.ServiceAccountName).Distinct().Order());
        string[] forbidden =
        [
            """{ "spec": { "containers": [{ "name": "silo", "image": "other" }] } }""",
            """{ "metadata": { "annotations": { "multidc/settings": "{}" } } }""",
            """{ "metadata": { "labels": { "multidc/datacenter": "west" } } }""",
            """{ "metadata": { "labels": { "app.kubernetes.io/component": null } } }""",
            """{ "metadata": { "labels": { "more": "yes" } } }""",
            """{ "metadata": { "finalizers": ["example.com/keep"] } }""",
        ];
        await Until.SeenAsync(() => PatchAsync("multidc-east-0", forbidden[0]), static refusal => refusal is not null);
        foreach (var patch in forbidden)
        {
            Assert.Contains("may change only the label", await PatchAsync("multidc-east-0", patch));
        }

        Assert.Null(await PatchAsync("multidc-east-0", Label));
        Assert.Contains("cannot patch", await PatchAsync("multidc-west-0", Label));

        // Returns the refusal. "kubectl patch" would first read the pod, which the account may not do.
        async Task<string?> PatchAsync(string name, string patch)
        {
            var headers = new Dictionary<string, IReadOnlyList<string>> { ["Impersonate-User"] = [$"system:serviceaccount:{Space}:own"] };
            try
            {
                using var response = await plane.Api.CoreV1.PatchNamespacedPodWithHttpMessagesAsync(
                    new(patch, V1Patch.PatchType.StrategicMergePatch), name, Space, dryRun: "All", customHeaders: headers);
                return null;
            }
            catch (k8s.Autorest.HttpOperationException refusal)
            {
                return refusal.Response.Content;
            }
        }
    }

    [Fact]
    public async Task Pods_keep_their_account_and_can_leave_the_Services_after_a_change_of_values()
    {
        const string Space = "shrinking";
        await plane.InstallAsync(Space, plane.ZoneValues, "--set", $"{Redis},datacenters[0].silos=3");
        await HelmAsync(Space, "upgrade", $"{Redis},datacenters[0].silos=2,allowScaleDown=east:2,serviceAccountName=other");
        await plane.RunAsync(
            "kubectl", "auth", "can-i", "patch", "pod/multidc-east-2", "-n", Space, $"--as=system:serviceaccount:{Space}:multidc-east");
        await HelmAsync(Space, "upgrade", "allowScaleDown=east:1");
        Assert.Contains("multidc-east", await plane.RunAsync("kubectl", "get", "serviceaccounts", "--namespace", Space));
    }

    [Fact]
    public async Task Prometheus_finds_each_datacenter_through_one_Service_that_lists_all_its_silos()
    {
        const string Values = $"{FiveSilos},monitoring.tlsSecret=p,loadBalancer.enabled=true";
        var services = (await RenderAsync<V1Service>("services", Values)).Concat(await RenderAsync<V1Service>("routing", Values)).ToArray();
        var monitors = await HelmAsync("any", "template", Values, "--show-only", "templates/monitoring.yaml");
        var scraped = monitors.Split("  selector:\n").Skip(1)
            .Select(static rest => KubernetesYaml.Deserialize<V1LabelSelector>(rest.Split("  endpoints:")[0]).MatchLabels)
            .Select(labels => Assert.Single(services, service => labels.All(service.Labels().Contains))).ToArray();
        Assert.Equal(["multidc-east", "multidc-west-metrics", "multidc-north-metrics"], scraped.Select(static one => one.Name()));
        Assert.All(scraped, static service => Assert.DoesNotContain("multidc/clustering", service.Spec.Selector.Keys));
    }

    [Fact]
    public async Task Several_silos_of_the_plain_manifests_may_take_each_other_out_of_their_Services()
    {
        const string Space = "several";
        var overlay = Directory.CreateDirectory(plane.PathOf(Space)).FullName;
        var deploy = Path.GetRelativePath(overlay, Repository.PathOf("infra", "deploy"));
        await File.WriteAllTextAsync(
            Path.Combine(overlay, "kustomization.yaml"),
            $"{{ resources: [{deploy}/east], components: [{deploy}/several-silos], replicas: [{{ name: multidc, count: 2 }}] }}");
        await plane.CreateNamespaceAsync(Space);
        await plane.RunAsync("kubectl", "apply", "--kustomize", overlay, "--namespace", Space, "--validate=strict");
        await Until.SeenAsync(() => SelectedAsync(Space, "multidc"), static seen => seen == "multidc-0 multidc-1");
        await Until.SeenAsync(() => SelectedAsync(Space, "multidc-redis"), static seen => seen == "multidc-redis-0");

        var pod = await plane.Api.CoreV1.ReadNamespacedPodAsync("multidc-0", Space);
        var selector = pod.Spec.Containers[0].Env.Single(static variable => variable.Name == "MULTIDC_POD_SELECTOR").Value;
        var listed = await (await plane.InPodAsync(pod, "kubectl", "get", "pods", "--selector", selector, "--output", "name")).RunAsync();
        Assert.Equal("pod/multidc-0\npod/multidc-1\n", listed.EnsureSuccess().Output);
        Assert.Equal(("yes\n", "no\n"), ((await MayPatchAsync("multidc-1")).Output, (await MayPatchAsync("multidc-redis-0")).Output));
        await plane.RunAsync("kubectl", "label", "pod/multidc-1", "multidc/clustering=absent", "--overwrite", "--namespace", Space);
        Assert.Equal("multidc-0", await SelectedAsync(Space, "multidc"));
        Assert.Equal("multidc-0", await SelectedAsync(Space, "multidc-gateway"));

        Task<ProcessResult> MayPatchAsync(string name) => plane.Tool(
            "kubectl", "auth", "can-i", "patch", $"pod/{name}", "--namespace", Space,
            $"--as=system:serviceaccount:{Space}:{pod.Spec.ServiceAccountName}").RunAsync();
    }

    private async Task ReplacePodAsync(string space, string name)
    {
        // The successor must get the latest values.
        await Until.SeenAsync(
            () => plane.Api.AppsV1.ListNamespacedStatefulSetAsync(space),
            static sets => sets.Items.All(static set => set.Status.ObservedGeneration == set.Metadata.Generation));
        var former = await plane.Api.CoreV1.DeleteNamespacedPodAsync(name, space, gracePeriodSeconds: 0);
        await Until.SeenAsync(() => plane.SilosAsync(space), pods => pods.Any(pod => pod.Name() == name && pod.Uid() != former.Uid()));
    }

    private async Task<string> SelectedAsync(string space, string service)
    {
        var selector = (await plane.Api.CoreV1.ReadNamespacedServiceAsync(service, space)).Spec.Selector;
        var pods = (await plane.Api.CoreV1.ListNamespacedPodAsync(space)).Items;
        return string.Join(' ', pods.Where(pod => selector.All(pod.Labels().Contains)).Select(static pod => pod.Name()));
    }
}
