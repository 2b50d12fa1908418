using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

// The rollout Job. Its script runs as a local process, with the permissions of the Job's service account.
public sealed partial class ChartTests
{
    private const string WithJob = "rollout.image=kubectl,rollout.pauseSeconds=1";

    // The schema refuses so short a pause.
    private const string Unchecked = "--skip-schema-validation";

    [Fact]
    public async Task A_rollback_replaces_the_pod_with_the_bad_image()
    {
        const string Space = "bad-image";
        await plane.InstallAsync(Space, plane.ZoneValues, "--set", $"{WithJob},image.tag=good", Unchecked);
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("good", "good", "good");

        await using var upgrade = Helm(Space, "upgrade", $"{WithJob},image.tag=bad", Unchecked, "--timeout=10m").Start();
        var first = await JobPodAsync(Space, null);
        await using (var job = (await ScriptOfAsync(first)).Start())
        {
            await pods.UntilImagesAsync("bad", "good", "good");
            await job.WaitForLineAsync("waiting for multidc-east-0");
        }

        await upgrade.SignalAsync("INT");
        await upgrade.WaitForExitAsync();
        await using var rollback = plane.Tool("helm", "rollback", "multidc", "--wait", "--timeout=10m", "--namespace", Space).Start();
        var second = await JobPodAsync(Space, first);
        (await (await ScriptOfAsync(second)).RunAsync()).EnsureSuccess();
        await plane.ReportAsync(second, "Succeeded", isReady: false);
        (await rollback.WaitForExitAsync()).EnsureSuccess();
        await pods.UntilImagesAsync("good", "good", "good");
        Assert.Equal(["multidc-east-0", "multidc-east-0"], pods.Deleted);
    }

    [Fact]
    public async Task Rendered_manifests_get_a_rolling_upgrade()
    {
        const string Space = "rolling";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old", "old", "old");

        var rendered = await HelmAsync(Space, "template", $"{WithJob},image.tag=new", "--skip-tests", Unchecked);
        (await KubectlAsync("apply", Space, [rendered])).EnsureSuccess();
        var log = (await (await ScriptOfAsync(await JobPodAsync(Space, null))).RunAsync()).EnsureSuccess().Output;
        Assert.Contains("the links of multidc-east-0 cannot be checked", log);
        Assert.DoesNotContain("Forbidden", log);
        await pods.UntilImagesAsync("new", "new", "new");
        Assert.Equal((3, 1), (pods.Deleted.Count, pods.MostDown));
    }

    [Fact]
    public async Task One_of_three_clusters_evicts_its_silo_only_in_its_turn()
    {
        const string Space = "turns";
        await plane.InstallAsync(Space, plane.ClusterValues, "--set", "only=west,image.tag=old");
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old");
        await using var upgrade = plane.Tool(
            "helm", "upgrade", "multidc", ControlPlane.ChartFolder, "--namespace", Space, "--reuse-values", "--timeout=10m", Unchecked,
            "--set", $"{WithJob},image.tag=new").Start();

        // The script reads the clock with "date". Seconds 0 to 89 belong to east, and 90 to 179 to west.
        var clock = plane.PathOf("clock");
        await File.WriteAllTextAsync(clock, "5");
        await using var job = (await ScriptOfAsync(await JobPodAsync(Space, null), $"BASH_FUNC_date%%=() {{ cat '{clock}'; }}")).Start();
        await job.WaitForLineAsync("waiting for the turn of this cluster");
        Assert.Empty(pods.Deleted);
        await File.WriteAllTextAsync($"{clock}.next", "95");
        File.Move($"{clock}.next", clock, overwrite: true);
        (await job.WaitForExitAsync()).EnsureSuccess();
        await pods.UntilImagesAsync("new");
    }

    [Fact]
    public async Task No_silo_is_evicted_while_a_link_is_at_risk_unless_the_values_say_so()
    {
        const string Space = "links";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old", "old", "old");

        // Simulated pods have no web port. PodTests checks this answer with real silos.
        const string AtRisk = "BASH_FUNC_kubectl%%=() { if [[ $* == */proxy/health/safe?links* ]]; then "
            + $"echo '{PodTests.RefusalThroughProxy}' >&2; return 1; fi; command kubectl \"$@\"; }}";
        var first = await StartJobAsync("image.tag=new", null);
        await using (var job = (await ScriptOfAsync(first, AtRisk)).Start())
        {
            await job.WaitForLineAsync("a link is at risk");
        }

        Assert.Empty(pods.Deleted);
        var second = await StartJobAsync("image.tag=new,rollout.ignoreLinks=true", first);
        (await (await ScriptOfAsync(second, AtRisk)).RunAsync()).EnsureSuccess();
        await pods.UntilImagesAsync("new", "new", "new");

        async Task<V1Pod> StartJobAsync(string values, V1Pod? former)
        {
            var rendered = await HelmAsync(Space, "template", $"{WithJob},{values}", "--skip-tests", Unchecked);
            (await KubectlAsync("apply", Space, [rendered])).EnsureSuccess();
            return await JobPodAsync(Space, former);
        }
    }

    private async Task<V1Pod> JobPodAsync(string space, V1Pod? former)
    {
        var pods = await Until.SeenAsync(
            async () => (await plane.Api.CoreV1.ListNamespacedPodAsync(space, labelSelector: "app.kubernetes.io/component=rollout")).Items
                .Where(pod => pod.Uid() != former?.Uid()).ToArray(),
            static found => found.Length > 0);
        return pods[0];
    }

    private async Task<TestProcess> ScriptOfAsync(V1Pod pod, params string[] variables)
    {
        var container = pod.Spec.Containers.Single();
        var source = pod.Spec.Volumes.Single(static volume => volume.ConfigMap is not null).ConfigMap.Name;
        var files = await plane.Api.CoreV1.ReadNamespacedConfigMapAsync(source, pod.Namespace());
        var script = plane.PathOf($"{pod.Uid()}.sh");
        await File.WriteAllTextAsync(script, files.Data[Path.GetFileName(container.Command[1])]);
        var account = $"--as=system:serviceaccount:{pod.Namespace()}:{pod.Spec.ServiceAccountName}";
        return plane.Tool("env", [.. variables, container.Command[0], script, .. container.Args, account]);
    }
}
