using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace MultiDc.EndToEnd.Tests.Samples;

/// <summary>Publishes a real app host. Its project needs packages that no other build has, so this is a long test.</summary>
[Trait("Tier", "long")]
public sealed partial class AspirePublishTests
{
    private const string Program = """
        using Aspire.Hosting;

        var builder = DistributedApplication.CreateBuilder(args[2..]);
        if (args[0] == "compose")
        {
            builder.AddDockerComposeEnvironment("compose").WithDashboard(false);
        }

        var multidc = builder.AddMultiDc(args[1] == "renamed" ? "store" : "multidc", datacenters: 3, dataFolder: "data");
        foreach (var datacenter in multidc.Resource.Datacenters)
        {
            builder.AddContainer($"placed-{datacenter}", "shop").WithMultiDcDatacenter(multidc, datacenter);
        }

        if (args[1] != "placed")
        {
            builder.AddContainer("client", "shop").WithReference(multidc).WaitFor(multidc);
            builder.AddContainer("silo", "shop").WithReference(builder.AddOrleans("shop").WithClustering(multidc)).WaitFor(multidc);
            builder.AddContainer("both", "shop").WithMultiDcDatacenter(multidc, "dc2").WithReference(multidc);
        }

        builder.Build().Run();
        """;

    [Fact]
    public async Task The_deployment_supplies_the_connection_string_and_publishing_needs_no_folder_or_port()
    {
        using var host = new AppHostProject();
        await host.BuildAsync(Program, "Aspire.Hosting.Docker");

        var manifest = await PublishManifestAsync("all");
        Assert.Equal(
            ["both {multidc-dc2.connectionString}", "client {multidc.connectionString}", "silo {multidc.connectionString}"],
            manifest.Where(static one => one.Value!["env"]?["ConnectionStrings__multidc"] is not null)
                .Select(static one => $"{one.Key} {one.Value!["env"]!["ConnectionStrings__multidc"]}").Order());
        Assert.Equal(["multidc", "multidc-dc2", "shop-cluster-id", "shop-service-id"], ParametersOf(manifest));
        Assert.Equal("{multidc.value}", $"{manifest["multidc"]!["connectionString"]}");
        Assert.Equal("MultiDc", $"{manifest["silo"]!["env"]!["Orleans__Clustering__ProviderType"]}");
        Assert.Null(manifest["placed-dc1"]!["env"]);
        Assert.Empty(ParametersOf(await PublishManifestAsync("placed")));

        var renamed = (await PublishManifestAsync("renamed"))["both"]!["env"]!;
        Assert.Equal("{store-dc2.connectionString}", $"{renamed["ConnectionStrings__store"]}");
        Assert.Equal("{store-dc2.connectionString}", $"{renamed["ConnectionStrings__multidc"]}");

        await PublishAsync("compose", "all", "--step", "publish", "--output-path", "compose");
        var compose = await File.ReadAllTextAsync(host.File("compose/docker-compose.yaml"));
        Assert.Equal(["${MULTIDC}", "${MULTIDC}", "${MULTIDC_DC2}"], ConnectionString().Matches(compose).Select(static one => one.Value));
        Assert.DoesNotContain("127.0.0.1", compose);
        Assert.DoesNotContain("depends_on", compose);
        Assert.Contains("MULTIDC=", await File.ReadAllLinesAsync(host.File("compose/.env")));
        Assert.False(Directory.Exists(host.File("data")));

        async Task<JsonObject> PublishManifestAsync(string projects)
        {
            await PublishAsync("manifest", projects, "--step", "publish-manifest", "--output-path", $"{projects}.json");
            return JsonNode.Parse(await File.ReadAllTextAsync(host.File($"{projects}.json")))!["resources"]!.AsObject();
        }

        // In an empty network namespace with no free port, any attempt to open one fails.
        Task PublishAsync(params string[] arguments) => host.RunAsync(
            "unshare",
            [
                "--map-root-user", "--net", "sh", "-ec", "echo 1-65535 >/proc/sys/net/ipv4/ip_local_reserved_ports; exec \"$@\"", "sh",
                TestProcess.Dotnet, AppHostProject.Assembly, .. arguments, "--operation", "publish",
            ]);
    }

    private static IEnumerable<string> ParametersOf(JsonObject manifest) =>
        manifest.Where(static one => $"{one.Value!["type"]}" == "parameter.v0").Select(static one => one.Key).Order();

    [GeneratedRegex("""(?<=ConnectionStrings__multidc: ")[^"]*""")]
    private static partial Regex ConnectionString();
}
