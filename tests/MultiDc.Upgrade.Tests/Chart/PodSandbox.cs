using System.Net;
using System.Text;
using k8s;
using k8s.Models;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>The volumes, variables and user of a pod, taken from its specification.</summary>
internal sealed class PodSandbox(Kubernetes api, V1Pod pod, ContainerImage image, IPAddress address, string node)
{
    private readonly List<string> arguments = [];
    private readonly Dictionary<string, string> variables = [];

    public V1Pod Pod => pod;

    public IPAddress Address => address;

    public V1Container Container => pod.Spec.Containers.Single();

    public async Task PrepareAsync()
    {
        arguments.AddRange(
            image.Root, AccessOf(Container.SecurityContext.ReadOnlyRootFilesystem), $"{pod.Spec.SecurityContext.RunAsUser}",
            image.WorkingDir, "--mount", Path.Combine(node, "hosts"), "/etc/hosts", "ro");
        foreach (var mount in Container.VolumeMounts)
        {
            var folder = await CreateVolumeAsync(pod.Spec.Volumes.Single(volume => volume.Name == mount.Name));
            arguments.AddRange("--mount", folder, mount.MountPath, AccessOf(mount.ReadOnlyProperty));
        }

        arguments.AddRange(image.Env.SelectMany(static variable => new[] { "--env", variable }));
        var maps = (await api.CoreV1.ListNamespacedConfigMapAsync(pod.Namespace())).Items;
        foreach (var source in Container.EnvFrom ?? [])
        {
            foreach (var (name, value) in maps.Where(map => map.Name() == source.ConfigMapRef?.Name).SelectMany(static map => map.Data))
            {
                variables[name] = value;
            }
        }

        foreach (var variable in Container.Env)
        {
            variables[variable.Name] = await ValueOfAsync(variable);
        }

        arguments.AddRange(variables.SelectMany(static variable => new[] { "--env", $"{variable.Key}={variable.Value}" }));
    }

    public RunningProcess Start() => Exec([.. image.Entrypoint, .. Container.Args?.Select(Expand) ?? image.Cmd]).Start();

    /// <summary>A command in the container, as <c>kubectl exec</c> runs it.</summary>
    public TestProcess Exec(params string[] command) => new(
        "ip",
        [
            "netns", "exec", PodNetwork.NamespaceOf(address), "unshare", "--mount", ControlPlane.Script("container.sh"),
            .. arguments, .. command,
        ]);

    private static string AccessOf(bool? isReadOnly) => isReadOnly == true ? "ro" : "rw";

    private string Expand(string argument) =>
        variables.Aggregate(argument, static (text, variable) => text.Replace($"$({variable.Key})", variable.Value));

    private async Task<string> CreateVolumeAsync(V1Volume volume)
    {
        var folder = Path.Combine(node, volume.PersistentVolumeClaim?.ClaimName ?? $"{pod.Uid()}-{volume.Name}");
        Directory.CreateDirectory(folder);
        foreach (var source in volume.Projected?.Sources ?? [])
        {
            foreach (var item in source.DownwardAPI?.Items ?? [])
            {
                await File.WriteAllTextAsync(Path.Combine(folder, item.Path), FieldOf(item.FieldRef));
            }

            foreach (var item in source.Secret?.Items ?? [])
            {
                await File.WriteAllBytesAsync(Path.Combine(folder, item.Path), await SecretAsync(source.Secret!.Name, item.Key));
            }
        }

        (await new TestProcess("chgrp", "-R", $"{pod.Spec.SecurityContext.FsGroup}", folder).RunAsync()).EnsureSuccess();
        (await new TestProcess("chmod", "-R", "g+rwX,o=", folder).RunAsync()).EnsureSuccess();
        return folder;
    }

    private async Task<string> ValueOfAsync(V1EnvVar variable) => variable.ValueFrom switch
    {
        { SecretKeyRef: { } secret } => Encoding.UTF8.GetString(await SecretAsync(secret.Name, secret.Key)),
        { FieldRef: { } reference } => FieldOf(reference),
        _ => variable.Value,
    };

    private string FieldOf(V1ObjectFieldSelector reference) => reference.FieldPath.Split('\'') switch
    {
        ["metadata.name"] => pod.Name(),
        ["status.podIP"] => $"{address}",
        ["metadata.annotations[", var name, "]"] => pod.GetAnnotation(name),
        _ => throw new NotSupportedException(reference.FieldPath),
    };

    private async Task<byte[]> SecretAsync(string name, string key) =>
        (await api.CoreV1.ReadNamespacedSecretAsync(name, pod.Namespace())).Data[key];
}
