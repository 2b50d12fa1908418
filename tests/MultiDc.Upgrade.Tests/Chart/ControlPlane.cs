using k8s;
using k8s.Models;
using MultiDc.Testing;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>A real Kubernetes control plane on loopback, with two nodes in each of three zones. It has no kubelet.</summary>
public sealed class ControlPlane : IAsyncLifetime, IDisposable
{
    internal const string ZoneLabel = "topology.kubernetes.io/zone";

    internal static readonly string[] Datacenters = ["east", "west", "north"];
    internal static readonly string ChartFolder = Repository.PathOf("infra", "deploy", "chart");

    private const string Ready = "the tools are in ";
    private const int VolumesPerZone = 60;

    private readonly TemporaryFolder folder = new();
    private RunningProcess process = null!;
    private string tools = "";

    internal Kubernetes Api { get; private set; } = null!;

    internal string[] ServerOptions { get; init; } = [];

    /// <summary>The values file of the manual's example for three zones.</summary>
    internal string ZoneValues => ValuesWith("zone: ");

    internal string ClusterValues => ValuesWith("gateway: ");

    private string KubeConfig => folder.File("run/kubeconfig");

    public async Task InitializeAsync()
    {
        string[] ports = [$"{TestPorts.Next()}", $"{TestPorts.Next()}", $"{TestPorts.Next()}"];
        process = new TestProcess(Script("control-plane.sh"), [folder.File("run"), .. ports, .. ServerOptions]).Start();
        tools = (await process.WaitForLineAsync(Ready))[Ready.Length..];
        Api = new(await KubernetesClientConfiguration.BuildConfigFromConfigFileAsync(new FileInfo(KubeConfig)));
        string[] objects =
        [
            """
            apiVersion: storage.k8s.io/v1
            kind: StorageClass
            metadata: { name: zonal, annotations: { storageclass.kubernetes.io/is-default-class: "true" } }
            provisioner: kubernetes.io/no-provisioner
            volumeBindingMode: WaitForFirstConsumer
            """,
            .. Datacenters.Select(ZoneOf).SelectMany(NodesAndVolumesOf),
        ];
        (await Tool("kubectl", "create", "--validate=false", "--filename", "-").RunAsync(string.Join("\n---\n", objects))).EnsureSuccess();
    }

    public async Task DisposeAsync()
    {
        Api?.Dispose();
        await process.DisposeAsync();
    }

    public void Dispose() => folder.Dispose();

    internal static string Script(string name) => Repository.PathOf("tests", "MultiDc.Upgrade.Tests", "Chart", name);

    internal static string ZoneOf(string datacenter) => $"eu-central-1{(char)('a' + Array.IndexOf(Datacenters, datacenter))}";

    /// <summary>Helm, kubectl or a script that uses them, without any of the caller's own settings for them.</summary>
    internal TestProcess Tool(string program, params string[] arguments) => new(
        "env", ["-i", $"PATH={tools}:/usr/bin:/bin", $"HOME={folder.Path}", $"KUBECONFIG={KubeConfig}", program, .. arguments]);

    /// <summary>A command as it runs in a pod: with the token of the pod's service account, and without a kubeconfig.</summary>
    internal async Task<TestProcess> InPodAsync(V1Pod pod, params string[] command)
    {
        Assert.NotEqual(false, pod.Spec.AutomountServiceAccountToken);
        var home = $"pod-{Guid.NewGuid():N}";
        Directory.CreateDirectory(folder.File(home));
        var token = await Api.CoreV1.CreateNamespacedServiceAccountTokenAsync(
            new() { Spec = new() { Audiences = [] } }, pod.Spec.ServiceAccountName, pod.Namespace());
        folder.File($"{home}/token", token.Status.Token);
        folder.File($"{home}/namespace", pod.Namespace());
        File.Copy(folder.File("run/certs/apiserver.crt"), folder.File($"{home}/ca.crt"));
        string[] variables =
        [
            $"PATH={tools}:/usr/bin:/bin:{Environment.GetEnvironmentVariable("PATH")}", $"HOME={folder.File(home)}",
            $"KUBERNETES_SERVICE_HOST={Api.BaseUri.Host}", $"KUBERNETES_SERVICE_PORT={Api.BaseUri.Port}",

            // A kubectl that ignores the account would dial localhost:8080. This sends it to our own server, which refuses plain HTTP.
            $"KUBERNETES_MASTER=http://{Api.BaseUri.Authority}",
        ];
        return new("unshare", ["--map-root-user", "--mount", Script("in-pod.sh"), folder.File(home), "env", "-i", .. variables, .. command])
        {
            Folder = folder.File(home),
        };
    }

    internal async Task<string> RunAsync(string program, params string[] arguments) =>
        (await Tool(program, arguments).RunAsync()).EnsureSuccess().Output;

    /// <summary>A path in a folder that lasts as long as the control plane.</summary>
    internal string PathOf(string name) => folder.File(name);

    internal Task CreateNamespaceAsync(string space)
    {
        var labels = new Dictionary<string, string> { ["pod-security.kubernetes.io/enforce"] = "restricted" };
        return Api.CoreV1.CreateNamespaceAsync(new() { Metadata = new() { Name = space, Labels = labels } });
    }

    internal async Task<string> InstallAsync(string space, string values, params string[] options)
    {
        await CreateNamespaceAsync(space);
        return await RunAsync("helm", ["install", "multidc", ChartFolder, "--namespace", space, "--values", values, .. options]);
    }

    internal async Task<IList<V1Pod>> SilosAsync(string space) =>
        (await Api.CoreV1.ListNamespacedPodAsync(space, labelSelector: "app.kubernetes.io/component=silo")).Items;

    /// <summary>Reports a pod's state, as a kubelet does.</summary>
    internal Task ReportAsync(V1Pod pod, string phase, bool isReady, bool hasStarted = true, string? address = null, string? waiting = null)
    {
        var state = new { waiting = waiting is null ? null : new { reason = waiting } };
        var status = new
        {
            phase,
            podIP = address,
            conditions = new[] { new { type = "Ready", status = $"{isReady}" } },
            containerStatuses = new[] { new { name = pod.Spec.Containers[0].Name, started = hasStarted, state } },
        };
        return Api.CoreV1.PatchNamespacedPodStatusAsync(new(new { status }, V1Patch.PatchType.MergePatch), pod.Name(), pod.Namespace());
    }

    /// <summary>Returns false if the disruption budget forbids the eviction.</summary>
    internal async Task<bool> TryEvictAsync(string space, string pod)
    {
        try
        {
            await Api.CoreV1.CreateNamespacedPodEvictionAsync(new() { Metadata = new() { Name = pod } }, pod, space);
            return true;
        }
        catch (k8s.Autorest.HttpOperationException refusal) when (refusal.Response.StatusCode == System.Net.HttpStatusCode.TooManyRequests)
        {
            return false;
        }
    }

    private static IEnumerable<string> NodesAndVolumesOf(string zone)
    {
        var nodes = Enumerable.Range(0, 2).Select(number => $$"""
            apiVersion: v1
            kind: Node
            metadata: { name: {{zone}}-{{number}}, labels: { {{ZoneLabel}}: {{zone}}, kubernetes.io/hostname: {{zone}}-{{number}} } }
            status: { capacity: { cpu: "64", memory: 256Gi, pods: "100" } }
            """);
        return nodes.Concat(Enumerable.Range(0, VolumesPerZone).Select(number => $$"""
            apiVersion: v1
            kind: PersistentVolume
            metadata: { name: {{zone}}-{{number}} }
            spec:
              storageClassName: zonal
              capacity: { storage: 20Gi }
              accessModes: [ReadWriteOnce]
              local: { path: /unused }
              nodeAffinity:
                required: { nodeSelectorTerms: [{ matchExpressions: [{ key: {{ZoneLabel}}, operator: In, values: [{{zone}}] }] }] }
            """));
    }

    private string ValuesWith(string text) => folder.File(
        $"{text.TrimEnd(':', ' ')}.yaml",
        File.ReadAllText(Repository.PathOf("docs", "operate", "kubernetes.md")).Split("```yaml\n").Skip(1)
            .Select(static rest => rest.Split("```")[0]).First(block => block.Contains(text, StringComparison.Ordinal)));
}
