using System.Net;
using System.Text.Json.Nodes;
using MultiDc.OrleansProviders.Applications;
using MultiDc.Routing;
using MultiDc.Routing.Settings;

namespace MultiDc.Host.Setup;

/// <summary>The contents of the configuration files that <c>init</c> and <c>app create</c> write. Pure.</summary>
internal static class SettingsFiles
{
    public const int PlanFormat = 1;
    public const string DataFolder = "data";

    private const string Here = ConfigFolder.Prefix;

    // Orleans' default, 11111, is left to an application on the same machine.
    private const int FirstSiloPort = 11121;
    private const int FirstWebPort = 8090;

    /// <summary>Lets a repeated <c>init</c> recognize its own folder.</summary>
    public static JsonObject OfPlan(SystemPlan plan) => new()
    {
        ["format"] = PlanFormat,
        ["name"] = plan.Name,
        ["datacenters"] = ListOf(plan.Datacenters.Select(static one => $"{one.Name}={one.Gateway}")),
        ["backupTo"] = plan.BackupTo,
    };

    public static JsonObject OfSilo(SystemPlan plan, PlannedDatacenter own, string siloKey)
    {
        var section = SectionOf(plan, own, $"{Here}ca.pem", $"{Here}silo.pem");
        section["SiloKey"] = siloKey;
        section["DataFolder"] = $"{Here}{DataFolder}";
        section["Access"] = new JsonObject { ["Mode"] = "Enforce", ["Administrators"] = ListOf([SetupFolder.Administrator]) };
        section["Keyspaces"] = DescribeKeyspaces();
        if (plan.BackupTo is not null)
        {
            section["Backup"] = new JsonObject { ["To"] = plan.BackupTo, ["KeyFiles"] = ListOf([$"{Here}backup.key"]) };
        }

        var neighbors = plan.Datacenters.TakeWhile(one => one != own).Count(one => one.Host == own.Host);
        var listening = own.Address ?? IPAddress.Any;
        return new()
        {
            ["MultiDc"] = section,
            ["Silo"] = new JsonObject
            {
                ["Clustering"] = "Single",
                [own.Address is null ? "ListenAddress" : "Address"] = $"{listening}",
                ["SiloPort"] = FirstSiloPort + neighbors,
                ["GatewayPort"] = own.Port,
            },
            ["Web"] = new JsonObject { ["Address"] = $"{new IPEndPoint(listening, FirstWebPort + neighbors)}" },
        };
    }

    public static JsonObject OfAdministrator(SystemPlan plan) => new()
    {
        ["MultiDc"] = SectionOf(
            plan, plan.Datacenters[0], $"{Here}{SetupFolder.Secrets}/ca.pem",
            $"{Here}{SetupFolder.Secrets}/{SetupFolder.Administrator}.pem"),
    };

    public static JsonObject OfApplication(ApplicationLayout layout, MultiDcTopologyOptions system, string datacenter, string? certificate)
    {
        var orleans = new JsonObject { ["Keyspace"] = layout.Keyspace, ["MembershipKeyspace"] = layout.MembershipKeyspace };
        if (layout.HasSeparateReminders)
        {
            orleans["ReminderKeyspace"] = layout.ReminderKeyspace;
        }

        var section = new JsonObject
        {
            ["Application"] = layout.Name,
            ["Orleans"] = orleans,
            ["ClusterId"] = system.ClusterId,
            ["Datacenter"] = datacenter,
            ["Datacenters"] = new JsonArray([.. system.Datacenters.Where(static one => one.Gateways.Count > 0).Select(Describe)]),
        };
        if (certificate is not null)
        {
            section["Tls"] = new JsonObject
            {
                ["CaFile"] = $"{Here}ca.pem",
                ["CertificateFile"] = $"{Here}{certificate}",
                ["ServerName"] = system.Tls.ServerName,
            };
        }

        return new() { ["MultiDc"] = section };
    }

    /// <summary>Helm reads JSON as YAML, so no value needs further quoting.</summary>
    /// <param name="plan">The system.</param>
    /// <param name="image">The image's repository.</param>
    /// <param name="tag">The image's tag.</param>
    /// <param name="zones">The zone of each datacenter. Empty: each has its own Kubernetes cluster.</param>
    public static JsonObject OfChart(SystemPlan plan, string image, string tag, IReadOnlyList<string> zones)
    {
        var values = new JsonObject
        {
            ["image"] = new JsonObject { ["repository"] = image, ["tag"] = tag },
            ["clusterId"] = plan.Name,
            ["datacenters"] = new JsonArray([.. plan.Datacenters.Select((one, index) => zones.Count > 0
                ? new JsonObject { ["name"] = one.Name, ["zone"] = zones[index] }
                : new JsonObject { ["name"] = one.Name, ["gateway"] = one.Gateway })]),
            ["settings"] = new JsonObject
            {
                ["MultiDc"] = new JsonObject { ["Keyspaces"] = DescribeKeyspaces() },
            },
        };
        if (zones.Count == 0)
        {
            values["loadBalancer"] = new JsonObject { ["enabled"] = true };
        }

        if (plan.BackupTo is not null)
        {
            values["backup"] = new JsonObject { ["to"] = plan.BackupTo };
        }

        return values;
    }

    private static JsonObject SectionOf(SystemPlan plan, PlannedDatacenter own, string caFile, string certificateFile) => new()
    {
        ["ClusterId"] = plan.Name,
        ["Datacenter"] = own.Name,
        ["Datacenters"] = new JsonArray(
            [.. plan.Datacenters.Select(static one => new JsonObject { ["Name"] = one.Name, ["Gateways"] = ListOf([one.Gateway]) })]),
        ["Tls"] = new JsonObject { ["CaFile"] = caFile, ["CertificateFile"] = certificateFile },
    };

    private static JsonArray DescribeKeyspaces() => [new JsonObject { ["Name"] = "default", ["HasFollowerCommits"] = true }];

    private static JsonObject Describe(DatacenterOptions datacenter)
    {
        var json = new JsonObject { ["Name"] = datacenter.Name, ["Gateways"] = ListOf(datacenter.Gateways) };
        if (datacenter.OrleansClusterId is { } clusterId)
        {
            json["OrleansClusterId"] = clusterId;
        }

        if (datacenter.OrleansServiceId is { } serviceId)
        {
            json["OrleansServiceId"] = serviceId;
        }

        return json;
    }

    private static JsonArray ListOf(IEnumerable<string> texts) => [.. texts.Select(static text => JsonValue.Create(text))];
}
