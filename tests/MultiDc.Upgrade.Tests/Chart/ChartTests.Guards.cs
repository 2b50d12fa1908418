using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

// Changes that do not go through upgrade.sh.
public sealed partial class ChartTests
{
    private const string AsEditor = "--kube-as-user=editor";
    private const string Redis = "datacenters[0].redisSecret=a,datacenters[1].redisSecret=b,datacenters[2].redisSecret=c";
    private const string SixSilos = $"{Redis},datacenters[0].silos=2,datacenters[1].silos=2,datacenters[2].silos=2";
    private const string FiveSilos = $"{SixSilos},datacenters[0].silos=1";

    private static readonly (string Values, string Refusal)[] ChangesThatDoNotFitTheVolumes =
    [
        ("clusterId=other", "clusterId cannot change"),
        ("datacenters[0].zone=elsewhere", "zone cannot change"),
        ("datacenters[2].witness=true", "witness cannot change"),
        ("settings.Silo.store=Postgres", "settings.Silo.Store cannot change"),
    ];

    [Fact]
    public async Task A_rollback_removes_no_silo_and_no_datacenter()
    {
        const string Space = "rollback";
        await plane.InstallAsync(Space, plane.ZoneValues, "--set", Redis);
        await HelmAsync(Space, "upgrade", SixSilos);
        AssertRefused("multidc-east-1-drain-before-removing", await RollBackAsync(Space));
        Assert.Equal("2 2 2", await ReplicasAsync(Space));

        // The manual's remedy for the pending rollback. The permission to remove silos then works, but a rollback does not reuse it.
        (await RollBackAsync(Space)).EnsureSuccess();
        await HelmAsync(Space, "upgrade", $"{FiveSilos},allowScaleDown=east:1");
        Assert.Equal("1 2 2", await ReplicasAsync(Space));
        await HelmAsync(Space, "upgrade", SixSilos);
        AssertRefused("multidc-east-1-drain-before-removing", await RollBackAsync(Space));
        (await RollBackAsync(Space)).EnsureSuccess();

        await HelmAsync(Space, "upgrade", $"{SixSilos},datacenters[3].name=south,datacenters[3].zone=eu-central-1d");
        AssertRefused("cannot-be-rolled-back", await RollBackAsync(Space));
        Assert.Equal("2 2 1 2", await ReplicasAsync(Space));
    }

    [Fact]
    public async Task Rendered_manifests_remove_no_silo_and_change_nothing_that_the_volumes_depend_on()
    {
        const string Space = "rendered";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, "")).EnsureSuccess();
        await ScheduledAsync(Space, 3);

        // The API server needs a moment to load a new policy.
        await Until.SeenAsync(
            () => ApplyAsync(Space, SixSilos, "--dry-run=server"), static result => result.Error.Contains("several silos need Redis"));
        (await ApplyAsync(Space, Redis)).EnsureSuccess();
        AssertRefused("several silos need Redis", await ApplyAsync(Space, SixSilos));
        foreach (var datacenter in ControlPlane.Datacenters)
        {
            await ReplacePodAsync(Space, $"multidc-{datacenter}-0");
        }

        (await ApplyAsync(Space, SixSilos)).EnsureSuccess();
        AssertRefused("set allowScaleDown=west:1", await ApplyAsync(Space, Redis));
        Assert.Equal("2 2 2", await ReplicasAsync(Space));
        foreach (var (values, refusal) in ChangesThatDoNotFitTheVolumes)
        {
            AssertRefused(refusal, await ApplyAsync(Space, $"{SixSilos},{values}", "--dry-run=server"));
        }

        (await ApplyAsync(Space, $"{FiveSilos},allowScaleDown=east:1")).EnsureSuccess();
        Assert.Equal("1 2 2", await ReplicasAsync(Space));
    }

    [Fact]
    public async Task A_forced_apply_deletes_nothing_that_the_policy_guards()
    {
        const string Space = "forced";
        await plane.CreateNamespaceAsync(Space);
        (await ApplyAsync(Space, SixSilos)).EnsureSuccess();
        await Until.SeenAsync(() => ApplyAsync(Space, Redis, "--dry-run=server"), static result => result.Error.Contains("allowScaleDown"));
        var before = await GuardedAsync();
        (string Values, string Refusal)[] changes =
        [
            (Redis, "set allowScaleDown=east:1"),
            ($"{SixSilos},clusterId=other", "records the values"),
            ($"{SixSilos},storage.size=30Gi", "would stop all its silos"),
        ];
        foreach (var (values, refusal) in changes)
        {
            var result = await ApplyAsync(Space, values, "--force");
            Assert.Equal(before, await GuardedAsync());
            AssertRefused(refusal, result);
        }

        // The manual's ways to delete them on purpose.
        (await DeleteAsync("statefulset/multidc-east", "configmap/multidc-east-volumes", "--cascade=orphan")).EnsureSuccess();
        await plane.RunAsync("kubectl", "scale", "statefulset/multidc-west", "--replicas=0", "--namespace", Space);
        (await DeleteAsync("statefulset/multidc-west")).EnsureSuccess();
        AssertRefused("Forbidden", await DeleteAsync("statefulset/multidc-north"));
        await plane.Api.CoreV1.DeleteNamespaceAsync(Space);
        await Until.SeenAsync(
            () => DeleteAsync("statefulset/multidc-north", "configmap/multidc-north-volumes", "--ignore-not-found"),
            static result => result.ExitCode == 0);

        Task<ProcessResult> DeleteAsync(params string[] what) => plane.Tool("kubectl", ["delete", "-n", Space, .. what]).RunAsync();

        Task<string> GuardedAsync() => plane.RunAsync(
            "kubectl", "get", "statefulsets,configmaps", "-n", Space, "--output", "jsonpath={..metadata.uid} {..spec.replicas}");
    }

    [Fact]
    public async Task A_sync_with_namespace_permissions_stops_before_it_removes_a_silo()
    {
        const string Space = "synced";
        await CreateNamespaceOfEditorAsync(Space);
        (await SyncAsync(Space, Redis)).EnsureSuccess();
        (await SyncAsync(Space, SixSilos)).EnsureSuccess();
        AssertRefused("multidc-east-1-drain-before-removing", await SyncAsync(Space, Redis));
        AssertRefused("multidc-east-volumes", await SyncAsync(Space, $"{SixSilos},datacenters[0].zone=elsewhere"));
        Assert.Equal("2 2 2", await ReplicasAsync(Space));
        Assert.DoesNotContain("elsewhere", await plane.RunAsync("kubectl", "get", "statefulsets", "-n", Space, "--output", "yaml"));

        (await SyncAsync(Space, $"{FiveSilos},allowScaleDown=east:1")).EnsureSuccess();
        Assert.Equal("1 2 2", await ReplicasAsync(Space));

        // Argo CD prunes the marker only if nothing else has its name.
        const string Marker = "multidc-east-1-drain-before-removing";
        Assert.DoesNotContain(Marker, await HelmAsync(Space, "template", $"{FiveSilos},allowScaleDown=east:1"));
        await plane.RunAsync("kubectl", "delete", "configmap", Marker, "--namespace", Space);
        (await SyncAsync(Space, FiveSilos)).EnsureSuccess();
    }

    [Fact]
    public async Task An_upgrade_or_reinstall_must_fit_the_volumes()
    {
        const string Space = "kept";
        await plane.InstallAsync(Space, plane.ZoneValues, "--set", SixSilos);
        await ScheduledAsync(Space, 6);
        foreach (var (values, refusal) in ChangesThatDoNotFitTheVolumes)
        {
            AssertRefused(refusal, await Helm(Space, "upgrade", $"{SixSilos},{values}").RunAsync());
        }

        await plane.RunAsync("helm", "uninstall", "multidc", "--namespace", Space);
        AssertRefused("clusterId cannot change from shop", await Helm(Space, "install", "clusterId=other").RunAsync());
        AssertRefused("kept volume data-multidc-east-1", await Helm(Space, "install", Redis).RunAsync());
        await HelmAsync(Space, "install", SixSilos);

        // The manual's procedure for a deliberate change.
        await plane.RunAsync(
            "kubectl", "delete", "statefulset/multidc-east", "configmap/multidc-east-volumes", "--cascade=orphan", "--namespace", Space);
        await HelmAsync(Space, "upgrade", $"{SixSilos},datacenters[0].zone=elsewhere");
    }

    [Fact]
    public async Task A_wrong_zone_can_be_corrected_before_a_volume_exists()
    {
        await plane.InstallAsync("typo", plane.ZoneValues, "--set", "datacenters[0].zone=misspelled");
        await HelmAsync("typo", "upgrade", "");
        var record = await plane.Api.CoreV1.ReadNamespacedConfigMapAsync("multidc-east-volumes", "typo");
        Assert.Equal(ControlPlane.ZoneOf("east"), record.Data["zone"]);
    }

    [Fact]
    public async Task An_outdated_values_file_causes_a_warning_about_the_downgrade()
    {
        await plane.InstallAsync("downgrade", plane.ZoneValues, "--set", "image.tag=0.9.0");
        Assert.DoesNotContain("WARNING", await HelmAsync("downgrade", "upgrade", "image.tag=0.10.0"));
        await using var upgrade = plane.Tool(
            Repository.PathOf("infra", "deploy", "upgrade.sh"), "multidc", "--namespace", "downgrade", "--set", "image.tag=0.9.0").Start();
        await upgrade.WaitForLineAsync("waiting until the system is safe");
        Assert.Contains("WARNING: this is a downgrade from 0.10.0 to 0.9.0", upgrade.All);
    }

    [EarlierReleaseFact]
    public async Task A_release_of_the_previous_chart_upgrades_with_its_values_and_namespace_permissions()
    {
        const string Space = "previous";
        const string Values = $"{SixSilos},image.tag=pinned,consul.enabled=true,backup.to=s3://a/b,settings.MultiDc.Backup.Keep=3d";
        await CreateNamespaceOfEditorAsync(Space);
        await plane.RunAsync(
            "helm", "install", "multidc", await PreviousChartAsync(), "-n", Space, "-f", plane.ZoneValues, "--set", Values, AsEditor);
        await ScheduledAsync(Space, 6);
        var before = await TemplatesAsync();

        // Routing needs a Role, which an editor may not create. The refusal changes nothing.
        string[] upgrade = ["upgrade", "multidc", ControlPlane.ChartFolder, "--namespace", Space, AsEditor];
        AssertRefused("multidc-east-routing", await plane.Tool("helm", [.. upgrade, "--reuse-values"]).RunAsync());
        Assert.Equal(before, await TemplatesAsync());

        // With --reuse-values, Helm does not even add the defaults of the new values.
        foreach (var reuse in new[] { "--reuse-values", "--reset-then-reuse-values" })
        {
            await plane.RunAsync("helm", [.. upgrade, reuse, "--set", "routeToRunningSilos=false"]);
            Assert.Equal(before, await TemplatesAsync());
        }

        await plane.RunAsync("helm", "rollback", "multidc", "1", "--namespace", Space, AsEditor);
        Assert.Equal(before, await TemplatesAsync());

        Task<string> TemplatesAsync() =>
            plane.RunAsync("kubectl", "get", "statefulsets", "-n", Space, "--output", "jsonpath={..spec.replicas} {..spec.template}");
    }

    [EarlierReleaseFact]
    public async Task Manifests_of_the_previous_chart_are_updated_with_its_values_and_namespace_permissions()
    {
        const string Space = "previous-rendered";

        // The policy needs cluster-wide permissions, and routing needs a Role.
        const string Values = $"{SixSilos},admissionPolicy=false";
        await CreateNamespaceOfEditorAsync(Space);
        foreach (var (chart, more) in new[] { (await PreviousChartAsync(), ""), (ControlPlane.ChartFolder, "routeToRunningSilos=false") })
        {
            var rendered = await plane.RunAsync(
                "helm", "template", "multidc", chart, "-n", Space, "-f", plane.ZoneValues, "--set", Values, "--set", more, "--skip-tests");
            (await KubectlAsync("apply", Space, [rendered], "--as=editor")).EnsureSuccess();
        }

        Assert.Equal("2 2 2", await ReplicasAsync(Space));
    }

    [Fact]
    public async Task A_rollback_without_hooks_cannot_reuse_an_earlier_permission_to_scale_down()
    {
        const string Space = "permit-once";
        await plane.InstallAsync(Space, plane.ZoneValues, "--set", $"{SixSilos},admissionPolicy=true");
        await Until.SeenAsync(() => ApplyAsync(Space, Redis, "--dry-run=server"), static result => result.Error.Contains("allowScaleDown"));
        await HelmAsync(Space, "upgrade", $"{SixSilos},admissionPolicy=true,datacenters[0].silos=1,allowScaleDown=east:1");
        Assert.Equal("1 2 2", await ReplicasAsync(Space));
        await HelmAsync(Space, "upgrade", $"{SixSilos},admissionPolicy=true");

        AssertRefused("set allowScaleDown=east:1", await plane.Tool("helm", "rollback", "multidc", "--no-hooks", "-n", Space).RunAsync());
        Assert.Equal("2 2 2", await ReplicasAsync(Space));

        // Under Helm, the policy does not restrict deletions.
        await plane.RunAsync("helm", "uninstall", "multidc", "--namespace", Space);
        Assert.Empty(await ReplicasAsync(Space));
    }

    private static void AssertRefused(string reason, ProcessResult result)
    {
        Assert.True(result.ExitCode != 0, $"{result}");
        Assert.Contains(reason, result.Error);
    }

    private TestProcess Helm(string space, string command, string values, params string[] options) => plane.Tool(
        "helm", [command, "multidc", ControlPlane.ChartFolder, "-n", space, "--values", plane.ZoneValues, "--set", values, .. options]);

    private async Task<string> HelmAsync(string space, string command, string values, params string[] options) =>
        (await Helm(space, command, values, options).RunAsync()).EnsureSuccess().Output;

    private Task<ProcessResult> RollBackAsync(string space) => plane.Tool("helm", "rollback", "multidc", "--namespace", space).RunAsync();

    private async Task<ProcessResult> ApplyAsync(string space, string values, params string[] options) =>
        await KubectlAsync("apply", space, [await HelmAsync(space, "template", values, "--skip-tests")], options);

    private Task<ProcessResult> KubectlAsync(string command, string space, IEnumerable<string> objects, params string[] options) =>
        plane.Tool("kubectl", [command, "--namespace", space, "--filename", "-", .. options]).RunAsync(string.Join("\n---\n", objects));

    /// <summary>Follows the order of Argo CD: PreSync hooks, then each sync wave, and no further step after a failure.</summary>
    private async Task<ProcessResult> SyncAsync(string space, string values)
    {
        string[] options = ["--skip-tests", "--api-versions", "apps/v1/StatefulSet", "--set", "routeToRunningSilos=false"];
        var objects = (await HelmAsync(space, "template", values, options)).Split("---\n");
        string[] hooks = [.. objects.Where(static one => one.Contains("argocd.argoproj.io/hook: PreSync"))];
        var waves = objects.Where(static one => !one.Contains("helm.sh/hook")).ToLookup(static one => one.Contains("sync-wave: \"-1\""));
        (string Command, string[] Objects)[] steps =
            [("apply", hooks), ("delete", hooks), ("apply", [.. waves[true]]), ("apply", [.. waves[false]])];
        ProcessResult? result = null;
        foreach (var step in steps)
        {
            result = await KubectlAsync(step.Command, space, step.Objects, "--as=editor");
            if (result.ExitCode != 0)
            {
                break;
            }
        }

        return result!;
    }

    private Task<string> ReplicasAsync(string space) =>
        plane.RunAsync("kubectl", "get", "statefulsets", "--namespace", space, "--output", "jsonpath={.items[*].spec.replicas}");

    private async Task CreateNamespaceOfEditorAsync(string space)
    {
        await plane.CreateNamespaceAsync(space);
        await plane.RunAsync("kubectl", "create", "rolebinding", "editor", "--clusterrole=edit", "--user=editor", "--namespace", space);
        await Until.SeenAsync(
            () => plane.Tool("kubectl", "auth", "can-i", "create", "statefulsets", "--as=editor", "--namespace", space).RunAsync(),
            static answer => answer.ExitCode == 0);
    }

    private async Task<string> PreviousChartAsync()
    {
        var archive = plane.PathOf("multidc-previous.tgz");
        await plane.RunAsync(
            "git", "-c", "safe.directory=*", "-C", Repository.PathOf(), "archive", "--prefix=multidc/", "--output", archive,
            $"{Release.PreviousCommit}:infra/deploy/chart");
        return archive;
    }
}
