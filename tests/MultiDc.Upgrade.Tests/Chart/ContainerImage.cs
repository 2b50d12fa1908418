using System.Text.Json;
using System.Text.Json.Nodes;

namespace MultiDc.Upgrade.Tests.Chart;

/// <summary>An image that buildah has built from the Containerfile, unpacked into <see cref="Root"/>.</summary>
internal sealed record ContainerImage(string[] Entrypoint, string[] Cmd, string[] Env, string WorkingDir)
{
    public string Root { get; init; } = "";

    public static async Task<ContainerImage> BuildAsync(string storage, Release release)
    {
        var built = await new TestProcess(ControlPlane.Script("image.sh"), storage, $"{Path.GetDirectoryName(release.Silo)}/.").RunAsync();
        var parts = built.EnsureSuccess().Output.Split('\n', 2);
        return JsonNode.Parse(parts[1])!["OCIv1"]!["config"].Deserialize<ContainerImage>()! with { Root = parts[0] };
    }
}
