using System.Security.Cryptography;
using System.Text.Json.Nodes;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Http;

/// <summary>Nodes, services and checks in Consul's JSON. Lists and maps are never null.</summary>
internal static class CatalogJson
{
    public static JsonObject Node(Registration node, Instance? stored) => Complete(stored, node, new()
    {
        // Traefik tells instances apart by this and their own id.
        ["ID"] = (node.NodeId ?? new Guid(SHA256.HashData(StoredKeys.Bytes(node.Key)).AsSpan(0, 16))).ToString(),
        ["Node"] = node.Node,
        ["Address"] = node.NodeAddress,
        ["Datacenter"] = node.Datacenter,
        ["TaggedAddresses"] = Map(node.TaggedAddresses, static one => one.Address),
        ["Meta"] = Map(node.Meta, static text => text),
    });

    public static JsonObject Service(Instance instance) => Complete(instance, instance.Registration, new()
    {
        ["ID"] = instance.Registration.Id,
        ["Service"] = instance.Registration.Name,
        ["Tags"] = Texts(instance.Registration.Tags),
        ["Address"] = instance.Registration.Address,
        ["TaggedAddresses"] =
            Map(instance.Registration.TaggedAddresses, static one => new JsonObject { ["Address"] = one.Address, ["Port"] = one.Port }),
        ["Meta"] = Map(instance.Registration.Meta, static text => text),
        ["Port"] = instance.Registration.Port,
        ["Weights"] =
            new JsonObject { ["Passing"] = instance.Registration.PassingWeight, ["Warning"] = instance.Registration.WarningWeight },
        ["EnableTagOverride"] = instance.Registration.EnableTagOverride,
        ["Kind"] = "",
        ["Datacenter"] = instance.Registration.Datacenter,
    });

    public static string ContentHashOf(Instance instance) => Convert.ToHexStringLower(
        SHA256.HashData(StoredJson.Write(instance.Registration with { Checks = [], SharesId = false })).AsSpan(0, 8));

    public static JsonObject Check(CheckState check) => new()
    {
        ["Node"] = check.NodeName,
        ["CheckID"] = check.Definition.Id,
        ["Name"] = check.Definition.Name,
        ["Status"] = CheckResult.NameOf(check.Status),
        ["Notes"] = check.Definition.Notes,
        ["Output"] = check.Output,
        ["ServiceID"] = check.Owner.Registration.Id,
        ["ServiceName"] = check.Owner.Registration.Name,
        ["ServiceTags"] = Texts(check.Owner.Registration.Tags),
        ["Type"] = check.Definition.Kind == CheckKind.External
            ? check.Definition.ExternalType ?? "" : check.Definition.Kind.ToString().ToLowerInvariant(),
        ["Interval"] = check.Definition is { Kind: not CheckKind.Ttl, Interval.Ticks: > 0 } run ? GoDuration.Format(run.Interval) : "",
        ["Timeout"] = check.Definition.Timeout > TimeSpan.Zero ? GoDuration.Format(check.Definition.Timeout) : "",
        ["Definition"] = check.Definition.ExternalDefinition is { } given ? JsonObject.Create(given) : [],
        ["CreateIndex"] = check.Owner.Stored.CreateRevision.Value,
        ["ModifyIndex"] = check.Owner.StatusIndex,
    };

    /// <summary>An item of <c>health/service</c>.</summary>
    public static JsonObject Health(PlacedInstance placed) => new()
    {
        ["Node"] = Node(placed.NodeRegistration, placed.Node ?? placed.Instance),
        ["Service"] = Service(placed.Instance),
        ["Checks"] = new JsonArray([.. (placed.Node?.Checks() ?? []).Concat(placed.Instance.Checks()).Select(Check)]),
    };

    /// <summary>An item of <c>catalog/service</c>: the members of the node, and those of the service with a prefix.</summary>
    public static JsonObject Flat(PlacedInstance placed)
    {
        var flat = Node(placed.NodeRegistration, placed.Instance);
        flat["NodeMeta"] = flat["Meta"]!.DeepClone();
        flat.Remove("Meta");
        foreach (var (name, value) in Service(placed.Instance)
            .Where(static one => one.Key is not ("Datacenter" or "CreateIndex" or "ModifyIndex")))
        {
            flat[name == "Service" ? "ServiceName" : $"Service{name}"] = value?.DeepClone();
        }

        return flat;
    }

    /// <summary>A target of Prometheus' HTTP service discovery, with the labels of its discovery by Consul.</summary>
    public static JsonObject Target(PlacedInstance placed)
    {
        var (service, node) = (placed.Service, placed.NodeRegistration);
        (string Name, string Value)[] labels =
        [
            ("address", node.NodeAddress), ("dc", service.Datacenter), ("health", CheckResult.NameOf(placed.Status)),
            ("node", service.NodeName),
            ("service", service.Name), ("service_address", service.Address), ("service_id", service.Id),
            ("service_port", $"{service.Port}"),
            ("tags", $",{string.Join(',', service.Tags)},"),
            .. node.Meta.Select(static one => ($"metadata_{one.Key}", one.Value)),
            .. service.Meta.Select(static one => ($"service_metadata_{one.Key}", one.Value)),
        ];
        return new()
        {
            ["targets"] = Texts([placed.Address.Contains(':') ? $"[{placed.Address}]:{service.Port}" : $"{placed.Address}:{service.Port}"]),
            ["labels"] = Map(
                labels.Select(static one => KeyValuePair.Create(
                    $"__meta_consul_{string.Concat(one.Name.Select(static letter => char.IsAsciiLetterOrDigit(letter) ? letter : '_'))}",
                    one.Value)),
                static text => text),
        };
    }

    public static JsonArray Texts(IEnumerable<string> texts) => [.. texts.Select(static text => (JsonNode)text)];

    /// <summary>Of several with the same name, the first counts.</summary>
    public static JsonObject Map<T>(IEnumerable<KeyValuePair<string, T>> members, Func<T, JsonNode> valueOf) =>
        new(members.DistinctBy(static one => one.Key).Select(one => KeyValuePair.Create(one.Key, (JsonNode?)valueOf(one.Value))));

    private static JsonObject Complete(Instance? stored, Registration registration, JsonObject json)
    {
        if (registration.Locality is { } locality)
        {
            json["Locality"] = JsonObject.Create(locality);
        }

        (json["CreateIndex"], json["ModifyIndex"]) = (stored?.Stored.CreateRevision.Value ?? 1, stored?.Stored.ModifyRevision.Value ?? 1);
        return json;
    }
}
