using System.Text.RegularExpressions;
using k8s;
using k8s.Models;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.CommandLine;
using MultiDc.Host.Running;
using MultiDc.Host.Silo;
using MultiDc.Host.Tests.Commands;
using MultiDc.Host.Web;
using MultiDc.Server.Hosting;

namespace MultiDc.Host.Tests.Deploy;

/// <summary>The files of infra/deploy fit each other, docs/operate/deploy.md and the program.</summary>
[Trait("Tier", "quick")]
[Trait("Check", "true")]
public sealed partial class DeployFileTests : IDisposable
{
    private const string SettingsFolder = "/etc/multidc";
    private const string DataFolder = "/var/lib/multidc";

    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("east")]
    [InlineData("west")]
    [InlineData("north")]
    public async Task A_pod_has_what_a_silo_needs(string datacenter)
    {
        // Strict: an unknown field is an error.
        var objects = KubernetesYaml.LoadAllFromString(Read("base", "silo.yaml"), strict: true);
        var pod = objects.OfType<V1StatefulSet>().Single().Spec.Template.Spec;
        var container = Assert.Single(pod.Containers);
        Assert.Equal(
            [SettingsFolder, "/tmp", DataFolder],
            container.VolumeMounts.Select(static mount => mount.MountPath).Order(StringComparer.Ordinal));
        Assert.True(pod.TerminationGracePeriodSeconds > MultiDcCommand.StopTimeout.TotalSeconds);

        var variables = container.Env.Select(static one => (one.Name, one.ValueFrom switch
        {
            { FieldRef.FieldPath: "metadata.name" } => "multidc-0",
            { FieldRef.FieldPath: "status.podIP" } => "10.1.0.5",
            { SecretKeyRef.Key: "redis" } => "redis:6379",
            { SecretKeyRef.Key: "silo-key" } => new string('a', 64),
            _ => throw new InvalidOperationException($"{one.Name} has no value"),
        }));
        var (silo, web) = await ReadSettingsAsync(datacenter, [.. variables, .. VariablesIn(Read(datacenter, "kustomization.yaml"))]);

        var ports = container.Ports.ToDictionary(static port => port.Name, static port => port.ContainerPort);
        var webPort = WebAddress.Parse(web.Address)!.Port;
        Assert.Equal(new() { ["gateway"] = silo.GatewayPort, ["silo"] = silo.SiloPort, ["web"] = webPort }, ports);
        Assert.All(objects.OfType<V1Service>(), service => Assert.Equal(silo.GatewayPort, Assert.Single(service.Spec.Ports).Port));
        Assert.Equal(
            ["/health/live web HTTPS", "/health/live web HTTPS", "/health/safe web HTTPS"],
            new[] { container.StartupProbe, container.LivenessProbe, container.ReadinessProbe }
                .Select(static probe => $"{probe.HttpGet.Path} {probe.HttpGet.Port.Value} {probe.HttpGet.Scheme}"));
    }

    /// <summary>infra/deploy/check.sh shows what Kubernetes does with these settings.</summary>
    [Fact]
    public void Only_the_budget_lets_a_silo_stop_and_silos_that_are_needed_stay_reachable()
    {
        var objects = KubernetesYaml.LoadAllFromString(Read("base", "silo.yaml"), strict: true);
        var silos = objects.OfType<V1StatefulSet>().Single().Spec;
        Assert.Equal(("Parallel", "OnDelete"), (silos.PodManagementPolicy, silos.UpdateStrategy?.Type));
        var budget = objects.OfType<V1PodDisruptionBudget>().Single().Spec;
        Assert.Equal(("1", "IfHealthyBudget"), (budget.MaxUnavailable.Value, budget.UnhealthyPodEvictionPolicy));
        Assert.Equal(silos.Selector.MatchLabels, budget.Selector.MatchLabels);
        Assert.All(budget.Selector.MatchLabels, label => Assert.Equal(label.Value, silos.Template.Metadata.Labels[label.Key]));
        Assert.All(objects.OfType<V1Service>(), static service => Assert.True(service.Spec.PublishNotReadyAddresses));
    }

    [Fact]
    public void A_datacenter_has_a_Redis_that_forgets_nothing()
    {
        Assert.Contains("- redis.yaml", Read("base", "kustomization.yaml"), StringComparison.Ordinal);
        var objects = KubernetesYaml.LoadAllFromString(Read("base", "redis.yaml"), strict: true);
        var redis = objects.OfType<V1StatefulSet>().Single().Spec;
        var container = Assert.Single(redis.Template.Spec.Containers);
        var settings = container.Args.Skip(1).Chunk(2).ToDictionary(static pair => pair[0], static pair => pair[1]);
        Assert.Equal(("yes", "noeviction"), (settings["--appendonly"], settings["--maxmemory-policy"]));
        var disk = container.VolumeMounts.Single(mount => mount.MountPath == settings["--dir"]);
        Assert.Equal(redis.VolumeClaimTemplates.Single().Metadata.Name, disk.Name);

        var service = objects.OfType<V1Service>().Single();
        Assert.Equal(redis.Template.Metadata.Labels, service.Spec.Selector);
        Assert.Contains(
            $"={container.Env.Single().ValueFrom.SecretKeyRef.Key}=$password "
                + $"--from-literal=redis={service.Metadata.Name}:{service.Spec.Ports.Single().Port},password=$password",
            File.ReadAllText(Repository.PathOf("docs", "operate", "deploy.md")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_service_has_what_a_silo_needs()
    {
        var unit = Setting().Matches(Read("multidc.service"))
            .ToLookup(static one => one.Groups[1].Value, static one => one.Groups[2].Value);
        Assert.Equal($"{SettingsFolder}/environment", unit["EnvironmentFile"].Single());
        Assert.Equal(DataFolder, $"/var/lib/{unit["StateDirectory"].Single()}");
        Assert.True(int.Parse(unit["TimeoutStopSec"].Single()) > MultiDcCommand.StopTimeout.TotalSeconds);
        Assert.Equal($"{(int)ExitCode.DataFolderUnusable} {(int)ExitCode.WrongConfiguration}", unit["RestartPreventExitStatus"].Single());

        // The image runs the same command.
        var command = unit["ExecStart"].Single().Split(' ');
        Assert.Equal(["run", "--config", $"{SettingsFolder}/appsettings.json"], command[1..]);
        var image = Read("Containerfile");
        Assert.Contains($"ENTRYPOINT [\"dotnet\", \"{command[0]}.dll\"]", image, StringComparison.Ordinal);
        Assert.DoesNotContain("\nRUN ", image, StringComparison.Ordinal); // chiseled images have no shell
        Assert.Contains($"CMD [\"{string.Join("\", \"", command[1..])}\"]", image, StringComparison.Ordinal);

        var page = await File.ReadAllTextAsync(Repository.PathOf("docs", "operate", "deploy.md"));
        await ReadSettingsAsync("east", [.. VariablesIn(page)]);
    }

    /// <summary>Builds the silo with these variables and the configuration of all silos. Only its folders are of this test.</summary>
    private async Task<(SiloOptions Silo, WebOptions Web)> ReadSettingsAsync(string datacenter, (string Name, string Value)[] variables)
    {
        var certificates = Path.Combine(folder.Path, "certs");
        var (exitCode, _, error) = await new CommandRun(new()).RunAsync("certs", "init", datacenter, "--folder", certificates);
        Assert.Equal((0, ""), (exitCode, error));
        File.Move(Path.Combine(certificates, $"{datacenter}.pem"), Path.Combine(certificates, "silo.pem"));
        var file = folder.File(
            "silo.json",
            Read("base", "appsettings.json").Replace(SettingsFolder, certificates).Replace(DataFolder, folder.Path));

        var settings = variables.Select(static one =>
            KeyValuePair.Create(one.Name[RunConfiguration.EnvironmentPrefix.Length..].Replace("__", ":"), (string?)one.Value));
        var configuration = RunConfiguration.Read(folder.Path, file, [.. settings]).Values;
        using var host = await SiloHost.BuildAsync(configuration, CancellationToken.None);
        var multiDc = host.Services.GetRequiredService<IOptions<MultiDcOptions>>().Value;
        Assert.Equal(datacenter, multiDc.Datacenter);
        return (SiloConfiguration.Read(configuration).Silo, WebFace.ReadOptions(configuration, multiDc)!);
    }

    private static IEnumerable<(string Name, string Value)> VariablesIn(string text) =>
        Variable().Matches(text).Select(static one => (one.Groups[1].Value, one.Groups[2].Value));

    private static string Read(params string[] parts) => File.ReadAllText(Repository.PathOf(["infra", "deploy", .. parts]));

    [GeneratedRegex(@"^(\w+)=(.*)$", RegexOptions.Multiline)]
    private static partial Regex Setting();

    [GeneratedRegex(@"^[- ]*(MULTIDC_\w+)=(\S+)", RegexOptions.Multiline)]
    private static partial Regex Variable();
}
