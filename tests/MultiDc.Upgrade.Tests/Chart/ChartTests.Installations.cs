using System.Text.Json.Nodes;
using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

// Common ways to install the chart.
public sealed partial class ChartTests
{
    [Fact]
    public async Task The_platform_can_assign_the_user_of_every_pod()
    {
        var rendered = await HelmAsync(
            "any", "template", "podSecurityContext.runAsNonRoot=true,rollout.image=kubectl,consul.enabled=true");
        Assert.DoesNotContain("1654", rendered);
        Assert.Contains("RuntimeDefault", rendered);
    }

    [Fact]
    public async Task A_parent_chart_can_turn_it_on_with_a_condition()
    {
        var parent = plane.PathOf("parent");
        await plane.RunAsync("helm", "package", ControlPlane.ChartFolder, "--destination", Path.Combine(parent, "charts"));
        await File.WriteAllTextAsync(
            Path.Combine(parent, "Chart.yaml"),
            "{ apiVersion: v2, name: shop, version: 1.0.0, dependencies: [{ name: multidc, version: '*', condition: multidc.enabled }] }");
        await File.WriteAllLinesAsync(
            Path.Combine(parent, "values.yaml"), ["multidc:", .. File.ReadLines(plane.ZoneValues).Select(static line => $"  {line}")]);
        Assert.Contains("name: shop-east", await plane.RunAsync("helm", "template", "shop", parent, "--set", "multidc.enabled=true"));
        Assert.DoesNotContain("kind:", await plane.RunAsync("helm", "template", "shop", parent, "--set", "multidc.enabled=false"));
    }

    [Fact]
    public async Task A_second_release_in_the_namespace_needs_its_own_secret()
    {
        await plane.InstallAsync("two", plane.ZoneValues);
        string[] install = ["install", "second", ControlPlane.ChartFolder, "-n", "two", "-f", plane.ZoneValues, "--set", "clusterId=other"];
        AssertRefused("release multidc already uses the secret multidc", await plane.Tool("helm", install).RunAsync());
        await plane.RunAsync("helm", [.. install, "--set", "existingSecret=second"]);
    }

    [Theory]
    [InlineData("Access: { Mode: Off }", "Off")]
    [InlineData("access: { mode: Report }", "Report")]
    [InlineData("'Access:Mode': Report", "Report")]
    public async Task A_setting_replaces_that_of_the_chart_in_any_spelling(string setting, string mode)
    {
        var file = plane.PathOf("settings.yaml");
        await File.WriteAllTextAsync(file, $"settings: {{ MultiDc: {{ Insecure: true, {setting} }} }}");
        var pod = (await RenderAsync<V1StatefulSet>("silos", "", "--values", file))[0].Spec.Template;
        var settings = JsonNode.Parse(pod.Metadata.Annotations["multidc/settings"])!["MultiDc"]!.AsObject();
        var access = Assert.Single(settings, static one => one.Key.StartsWith("access", StringComparison.OrdinalIgnoreCase));
        Assert.Equal($$"""{"Administrators":["admin"],"Mode":"{{mode}}"}""", access.Value!.ToJsonString());
    }

    [Theory]
    [InlineData("multidc-east.default.svc", "--zones", "a,b,c")]
    [InlineData("multidc.east.example.com", "--backup-to", "s3://backups/prod")]
    public async Task The_values_of_multidc_init_fit_the_chart(string east, string option, string value)
    {
        var folder = plane.PathOf($"prod{option}");
        (await Release.Today.Command(
            ["init", folder, $"east={east}", "west=west.example.com", "north=north.example.com", "--helm", "multidc:7", option, value])
            .RunAsync()).EnsureSuccess();

        var rendered = await plane.RunAsync(
            "helm", "template", "multidc", ControlPlane.ChartFolder, "--values", Path.Combine(folder, "values.yaml"), "--set",
            option == "--zones" ? "" : "only=east");

        Assert.Contains("multidc:7", rendered);
        Assert.Contains("HasFollowerCommits", rendered);
        Assert.Contains(option == "--zones" ? "\"topology.kubernetes.io/zone\":\"c\"" : "west.example.com:30000", rendered);
    }

    [Fact]
    public async Task Only_the_first_install_bootstraps_the_system()
    {
        const string Space = "bootstrap";
        Assert.DoesNotContain("kind: Job", await HelmAsync(Space, "template", ""));
        Assert.DoesNotContain("multidc bootstrap", await plane.InstallAsync(Space, plane.ZoneValues));

        // An upgrade may be what corrects a failed install.
        await HelmAsync(Space, "upgrade", "image.tag=second");
        var pods = await Until.SeenAsync(
            () => plane.Api.CoreV1.ListNamespacedPodAsync(Space, labelSelector: "job-name=multidc-bootstrap-2"),
            static found => found.Items.Count > 0);
        Assert.Equal("bootstrap", pods.Items[0].Spec.Containers[0].Args[0]);
        Assert.Equal("--timeout=1h", await LastArgumentAsync("multidc-bootstrap-2"));
        await plane.ReportAsync(pods.Items[0], "Succeeded", isReady: false);
        await plane.RunAsync("kubectl", "wait", "job/multidc-bootstrap-2", "--for", "condition=complete", "--namespace", Space);

        await HelmAsync(Space, "upgrade", "image.tag=third");
        Assert.Empty((await plane.Api.BatchV1.ListNamespacedJobAsync(Space)).Items);

        await plane.RunAsync("helm", "rollback", "multidc", "1", "--namespace", Space);
        Assert.Equal("--help", await LastArgumentAsync("multidc-bootstrap-1"));
        await HelmAsync(Space, "upgrade", "image.tag=fourth");
        Assert.Empty((await plane.Api.BatchV1.ListNamespacedJobAsync(Space)).Items);

        // Either the records or the claims are enough to tell.
        foreach (var lost in new[] { "configmap", "pvc" })
        {
            await plane.RunAsync("helm", "uninstall", "multidc", "--namespace", Space);
            await plane.RunAsync("kubectl", "delete", "pod", "--all", "--force", "--namespace", Space);
            await plane.RunAsync("kubectl", "delete", lost, "--selector", "app.kubernetes.io/instance=multidc", "--namespace", Space);
            Assert.Contains("multidc bootstrap", await HelmAsync(Space, "install", ""));
            Assert.Empty((await plane.Api.BatchV1.ListNamespacedJobAsync(Space)).Items);
        }

        // As in a kubelet, the last source of a variable wins.
        async Task<string> LastArgumentAsync(string job)
        {
            var container = (await plane.Api.BatchV1.ReadNamespacedJobAsync(job, Space)).Spec.Template.Spec.Containers[0];
            var maps = (await plane.Api.CoreV1.ListNamespacedConfigMapAsync(Space)).Items;
            var last = container.EnvFrom.SelectMany(source => maps.Where(map => map.Name() == source.ConfigMapRef.Name)).Last();
            return last.Data[container.Args[^1].Trim('$', '(', ')')];
        }
    }

    [Fact]
    public async Task Settings_can_come_from_secrets()
    {
        var sets = await RenderAsync<V1StatefulSet>("silos", "settingsSecret=all,datacenters[0].settingsSecret=east");
        Assert.Equal(
            ["MULTIDC_ all, MULTIDC_ east", "MULTIDC_ all", "MULTIDC_ all"],
            sets.Select(static set => string.Join(
                ", ", set.Spec.Template.Spec.Containers[0].EnvFrom.Select(static one => $"{one.Prefix} {one.SecretRef.Name}"))));
    }

    [Theory]
    [InlineData("trustBundle.configMap=cas,certManager.issuerRef.name=ca", "configMap cas ca.crt")]
    [InlineData("trustBundle.secret=cas,trustBundle.key=bundle.pem", "secret cas bundle.pem")]
    public async Task The_trust_bundle_is_the_only_source_of_the_CA_file(string values, string source)
    {
        var pods = (await RenderAsync<V1StatefulSet>("silos", values)).Select(static set => set.Spec.Template.Spec)
            .Concat((await RenderAsync<V1Pod>("test", values)).Select(static pod => pod.Spec));
        Assert.All(pods, pod =>
        {
            var sources = pod.Volumes.Single(static volume => volume.Name == "settings").Projected.Sources;
            var origins =
                from one in sources
                from item in one.ConfigMap?.Items ?? one.Secret?.Items ?? []
                where item.Path == "ca.pem"
                select one.ConfigMap is null ? $"secret {one.Secret.Name} {item.Key}" : $"configMap {one.ConfigMap.Name} {item.Key}";
            Assert.Equal([source], origins);

            // The kubelet does not update a file that is mounted on its own.
            Assert.All(pod.Containers[0].VolumeMounts, static mount => Assert.Null(mount.SubPath));
        });
    }

    [Fact]
    public async Task Helm_test_checks_each_feature_that_is_turned_on()
    {
        Assert.Single(await RenderAsync<V1Pod>("test", ""));
        var pods = await RenderAsync<V1Pod>("test", "backup.existingClaim=b,consul.enabled=true,dns.enabled=true,monitoring.tlsSecret=p");
        var container = Assert.Single(pods, static pod => pod.Name() == "multidc-test-features").Spec.Containers[0];
        var features = JsonNode.Parse(container.Env.Single(static variable => variable.Name == "MULTIDC_HELM_TEST").Value)!;
        Assert.True((bool)features["Backups"]!);
        Assert.All(["Consul", "Dns", "Metrics"], feature => Assert.Equal(
            ControlPlane.Datacenters.Select(static name => $"multidc-{name}.any.svc"),
            features[feature]!.AsArray().Select(static port => $"{port!["Host"]}")));
    }

    [Fact]
    public async Task Rendered_manifests_have_the_admission_policy_unless_the_values_refuse_it()
    {
        Assert.Contains("kind: ValidatingAdmissionPolicy", await HelmAsync("any", "template", "", "--kube-version", "1.30.0"));
        AssertRefused("set admissionPolicy=false", await Helm("any", "template", "", "--kube-version", "1.29.0").RunAsync());
        Assert.DoesNotContain("AdmissionPolicy", await HelmAsync("any", "template", "admissionPolicy=false", "--kube-version", "1.29.0"));
    }

    private async Task<T[]> RenderAsync<T>(string template, string values, params string[] options)
    {
        var rendered = await HelmAsync("any", "template", values, ["--show-only", $"templates/{template}.yaml", .. options]);
        return [.. KubernetesYaml.LoadAllFromString(rendered).OfType<T>()];
    }
}
