using System.Net;
using System.Text.RegularExpressions;
using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

// The rollout Job. Its script runs as a local process, with the token of the Job's service account and no kubeconfig.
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
    public async Task A_silo_that_has_not_started_is_deleted_only_with_evidence_and_after_the_last_one_has_started()
    {
        const string Space = "restarts";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        var silos = await ScheduledAsync(Space, 3);
        await plane.ReportAsync(silos[0], "Running", isReady: true);
        var job = await StartJobAsync(Space, "image.tag=new,rollout.timeoutSeconds=2", null);
        await plane.RunAsync("kubectl", "wait", "sts", "--all", "--for", "jsonpath={.status.observedGeneration}=2", "--namespace", Space);

        // One has just restarted, and one is pulling its image.
        await plane.ReportAsync(silos[1], "Running", isReady: false, hasStarted: false);
        await ReportWaitingAsync(silos[2], "ContainerCreating", "Pending");
        Assert.Empty(await DeletedByJobAsync("to start"));

        await ReportWaitingAsync(silos[1], "CrashLoopBackOff");
        await ReportWaitingAsync(silos[2], "ImagePullBackOff", "Pending");
        var first = Assert.Single(await DeletedByJobAsync("cannot start"));
        Assert.Single(await DeletedByJobAsync($"left alone until {first}"));

        // Its successor has the new image, which may be bad too.
        await plane.Api.CoreV1.DeleteNamespacedPodAsync(first, Space, gracePeriodSeconds: 0);
        var successor = (await ScheduledAsync(Space, 3)).Single(pod => pod.Name() == first);
        Assert.Empty(await DeletedByJobAsync($"left alone until {first}"));

        // A pod whose secret is missing shows no failure, but stays pending.
        await plane.ReportAsync(successor, "Running", isReady: false);
        var other = silos.Skip(1).Single(pod => pod.Name() != first);
        await ReportWaitingAsync(other, "ContainerCreating", "Pending");
        var later = DateTimeOffset.UtcNow.AddMinutes(11).ToUnixTimeSeconds();
        Assert.Equal([other.Name()], await DeletedByJobAsync("pending for more than", $"BASH_FUNC_date%%=() {{ echo {later}; }}"));

        async Task<string[]> DeletedByJobAsync(string expected, params string[] variables)
        {
            var result = await (await ScriptOfAsync(job, variables)).RunAsync();
            var deleted = (await plane.SilosAsync(Space)).Where(static pod => pod.DeletionTimestamp() is not null);
            Assert.True(result.ExitCode == 75 && result.Output.Contains(expected), $"{result}");
            return [.. deleted.Select(static pod => pod.Name())];
        }
    }

    [Fact]
    public async Task A_silo_that_fails_during_the_run_keeps_its_values_while_an_updated_one_is_not_ready()
    {
        const string Space = "never-joins";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await ScheduledAsync(Space, 3);
        var runner = await StartJobAsync(Space, "image.tag=new", null);
        await plane.RunAsync("kubectl", "wait", "sts", "--all", "--for", "jsonpath={.status.observedGeneration}=2", "--namespace", Space);
        await plane.Api.CoreV1.DeleteNamespacedPodAsync("multidc-east-0", Space, gracePeriodSeconds: 0);
        var silos = await ScheduledAsync(Space, 3);
        await Task.WhenAll(silos.Select(pod => plane.ReportAsync(pod, "Running", isReady: false)));

        await using var job = (await ScriptOfAsync(runner)).Start();
        await job.WaitForLineAsync("not all of the 3 silos are ready");
        await ReportWaitingAsync(silos.Single(static pod => pod.Name() == "multidc-west-0"), "CrashLoopBackOff");
        await Until.SeenAsync(() => Task.FromResult(job.All), static log => log.Contains("left alone") || log.Contains("deleted"));
        Assert.Contains("multidc-west-0 has stopped, but is left alone until multidc-east-0", job.All);
        Assert.All(await plane.SilosAsync(Space), static silo => Assert.Null(silo.DeletionTimestamp()));

        await plane.ReportAsync(silos.Single(static pod => pod.Name() == "multidc-east-0"), "Running", isReady: true);
        await job.WaitForLineAsync("deleted multidc-west-0");
    }

    [Fact]
    public async Task Rendered_manifests_get_a_rolling_upgrade()
    {
        const string Space = "rolling";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old", "old", "old");

        var log = (await (await ScriptOfAsync(await StartJobAsync(Space, "image.tag=new", null))).RunAsync()).EnsureSuccess().Output;
        Assert.DoesNotContain("links", log);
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
    public async Task One_of_three_clusters_keeps_its_old_silo_while_another_datacenter_is_down()
    {
        const string Space = "unseen";
        await plane.InstallAsync(Space, plane.ClusterValues, "--set", "only=west,image.tag=old");
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old");
        var west = Assert.Single(await plane.SilosAsync(Space));
        await using var upgrade = plane.Tool(
            "helm", "upgrade", "multidc", ControlPlane.ChartFolder, "--namespace", Space, "--reuse-values", "--timeout=10m", Unchecked,
            "--set", $"{WithJob},image.tag=bad").Start();

        // It is always the turn of west. Its silo knows that east is down, but its readiness does not show that yet.
        cluster.Answer = (HttpStatusCode.ServiceUnavailable, "not safe\n");
        var runner = await JobPodAsync(Space, null);
        await using var job = (await ScriptOfAsync(runner, "BASH_FUNC_date%%=() { echo 95; }")).Start();
        await UntilLoggedAsync(job, "a link is at risk");
        cluster.Answer = (HttpStatusCode.Forbidden, "");
        await UntilLoggedAsync(job, "cannot be checked");
        await plane.ReportAsync(west, "Running", isReady: false);
        await UntilLoggedAsync(job, "not all of the 1 silos are ready");

        // With its old image, it may recover.
        await ReportWaitingAsync(west, "CrashLoopBackOff");
        await UntilLoggedAsync(job, "may have failed in another cluster");
        Assert.Null(Assert.Single(await plane.SilosAsync(Space)).DeletionTimestamp());

        // A run that finds it broken brings the fix, as a rollback does.
        await using var next = (await ScriptOfAsync(runner)).Start();
        await next.WaitForLineAsync("deleted multidc-west-0");
    }

    [Fact]
    public async Task No_silo_is_evicted_while_a_link_is_at_risk_unless_the_values_say_so()
    {
        const string Space = "links";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old", "old", "old");

        // PodTests checks that real silos give this answer.
        cluster.Answer = (HttpStatusCode.ServiceUnavailable, "not safe\n");
        var first = await StartJobAsync(Space, "image.tag=new", null);
        await AssertWaitsAsync(first, "a link is at risk");

        // Nor does the check pass on an answer that it does not know.
        foreach (var answer in new[] { (HttpStatusCode.InternalServerError, ""), (HttpStatusCode.OK, "Please sign in") })
        {
            cluster.Answer = answer;
            await AssertWaitsAsync(first, "the links of multidc-east-0 cannot be checked");
        }

        var refusal = await Helm(Space, "template", $"{WithJob},image.tag=new,rollout.ignoreLinks=true", Unchecked).RunAsync();
        var permission = LinkPermission().Match(refusal.Error).Value;
        var second = await StartJobAsync(Space, $"image.tag=new,{permission}", first);
        (await (await ScriptOfAsync(second)).RunAsync()).EnsureSuccess();
        await pods.UntilImagesAsync("new", "new", "new");

        // The permission does not cover the next change.
        var next = await HelmAsync(Space, "template", $"{WithJob},image.tag=next,{permission}", Unchecked);
        Assert.DoesNotContain("- --ignore-links", next);

        async Task AssertWaitsAsync(V1Pod pod, string reason)
        {
            await using var job = (await ScriptOfAsync(pod)).Start();
            Assert.Contains(reason, await job.WaitForLineAsync("links"));
            Assert.All(await plane.SilosAsync(Space), static silo => Assert.Null(silo.DeletionTimestamp()));
            Assert.Empty(pods.Deleted);
        }
    }

    [Fact]
    public async Task Behind_a_firewall_the_Job_relies_on_readiness()
    {
        const string Space = "firewall";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old", "old", "old");
        cluster.Answer = null;
        await using var job = (await ScriptOfAsync(await StartJobAsync(Space, "image.tag=new", null))).Start();
        await job.WaitForLineAsync("evicted multidc-east-0");
        Assert.Contains("the API server cannot reach multidc-east-0", job.All);
    }

    [Fact]
    public async Task A_broken_connection_is_not_taken_for_a_firewall()
    {
        const string Space = "broken";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "image.tag=old")).EnsureSuccess();
        await using var pods = new SimulatedPods(plane, Space);
        await pods.UntilImagesAsync("old", "old", "old");
        cluster.Answer = null;
        await using var job = (await ScriptOfAsync(await StartJobAsync(Space, "image.tag=new,rollout.pauseSeconds=6", null))).Start();
        await job.WaitForLineAsync("the API server cannot reach multidc-east-0");
        cluster.Answer = (HttpStatusCode.ServiceUnavailable, "not safe\n");
        await UntilLoggedAsync(job, "a link is at risk");

        // A silo has answered, so there is no firewall.
        cluster.Answer = null;
        await UntilLoggedAsync(job, "the links of multidc-east-0 cannot be checked");
    }

    private static async Task UntilLoggedAsync(RunningProcess job, string text)
    {
        var log = await Until.SeenAsync(() => Task.FromResult(job.All), log => log.Contains(text) || Removal().IsMatch(log));
        Assert.DoesNotMatch(Removal(), log);
    }

    [GeneratedRegex("(evicted|deleted) multidc-")]
    private static partial Regex Removal();

    [GeneratedRegex(@"rollout\.ignoreLinks=change-\w+")]
    private static partial Regex LinkPermission();

    private Task ReportWaitingAsync(V1Pod pod, string reason, string phase = "Running") =>
        plane.ReportAsync(pod, phase, isReady: false, hasStarted: false, waiting: reason);

    private async Task<V1Pod> StartJobAsync(string space, string values, V1Pod? former)
    {
        var rendered = await HelmAsync(space, "template", $"{WithJob},{values}", "--skip-tests", Unchecked);
        (await KubectlAsync("apply", space, [rendered])).EnsureSuccess();
        return await JobPodAsync(space, former);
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
        return await plane.InPodAsync(pod, [.. variables, container.Command[0], script, .. container.Args]);
    }
}
