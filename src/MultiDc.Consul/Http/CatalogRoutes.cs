using System.Text.Json.Nodes;
using MultiDc.Access;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Http;

/// <summary>The reads of <c>/v1/catalog</c> and <c>/v1/health</c>. Each shows only what the visitor may read.</summary>
internal sealed class CatalogRoutes(Mirror mirror, BlockingQueries queries, Datacenters datacenters, Agent agent)
{
    private static CheckState SampleCheck => PlacedInstance.Sample.Instance.Checks().First();

    public Task<Reply> HealthOfServiceAsync(ConsulRequest request) => ServeServiceAsync(request, CatalogJson.Health);

    public Task<Reply> ServiceAsync(ConsulRequest request) => ServeServiceAsync(request, CatalogJson.Flat);

    public Task<Reply> ChecksOfServiceAsync(ConsulRequest request) => ServeGroupAsync(request, instances =>
        Checks(request, Nearest(request, instances).SelectMany(static placed => placed.Instance.Checks())));

    // Without dc, the services of all datacenters. Otherwise clients would never ask for one that has failed over.
    public Task<Reply> ServicesAsync(ConsulRequest request)
    {
        var filter = Filter.Parse(request.Text("filter"), static () => CatalogJson.Flat(PlacedInstance.Sample));
        return ServeRegistrationsAsync(
            request, () => Reply.Json(CatalogJson.Map(mirror.Registry.Lists.Find(ListNameOf(request), Compute), CatalogJson.Texts)));

        KeyValuePair<string, string[]>[] Compute() =>
        [
            .. Visible(request, mirror.Registry.All(), SourceOf(request))
                .Where(placed => !placed.Service.IsNode && (!request.Has("filter") || filter(CatalogJson.Flat(placed))))
                .GroupBy(static placed => placed.Service.Name, static placed => placed.Service.Tags)
                .Select(static all => KeyValuePair.Create(all.Key, all.SelectMany(static tags => tags).Distinct().ToArray())),
        ];
    }

    public Task<Reply> TargetsAsync(ConsulRequest request)
    {
        var matches = MatcherOf(request, CatalogJson.Health);
        return ServeAllAsync(request, () => Items(request, Visible(request, mirror.Registry.All(), DatacenterOf(request))
            .Where(placed => !placed.Service.IsNode && matches(placed)), CatalogJson.Target));
    }

    public Task<Reply> NodesAsync(ConsulRequest request)
    {
        var filter = Filter.Parse(request.Text("filter"), static () => CatalogJson.Node(Registration.OfAgent("dc"), null));
        return ServeRegistrationsAsync(
            request, () => Reply.Array(Nodes(request).Where(filter).OrderBy(node => !IsNear(request, (string)node["Node"]!))));
    }

    public Task<Reply> NodeAsync(ConsulRequest request)
    {
        var name = request.RequireName("node name");
        return ServeRegistrationsAsync(
            request, () => Reply.Json(Nodes(request).FirstOrDefault(node => IsSame((string)node["Node"]!, name)) is { } found
            ? new JsonObject { ["Node"] = found, ["Services"] = ServicesById(request, OnNode(request, (string)found["Datacenter"]!, name)) }
            : null));
    }

    public Task<Reply> ChecksOfNodeAsync(ConsulRequest request)
    {
        var name = request.RequireName("node name");
        return ServeAllAsync(request, () => Checks(request, Visible(request, mirror.Registry.All(), DatacenterOf(request)).SelectMany(
            one => one.Instance.Checks().Where(check => one.Service.IsOn(one.Service.Datacenter, name) || IsSame(check.NodeName, name)))));
    }

    public Task<Reply> ChecksInStateAsync(ConsulRequest request)
    {
        CheckStatus? status = request.RequireName("check state") == "any" ? null : CheckResult.Parse(request.Name);

        // Load balancers ask for these two states. Those who look for failures want only their own.
        var datacenter = status is null or CheckStatus.Passing ? SourceOf(request) : DatacenterOf(request);
        return ServeAllAsync(request, () => Checks(request, Visible(request, mirror.Registry.All(), datacenter)
            .Where(placed => datacenter.Length > 0 || !placed.Service.IsNode || placed.Service.Datacenter == datacenters.Local)
            .GroupBy(static placed => placed.Service.Name, StringComparer.OrdinalIgnoreCase).SelectMany(all => Nearest(request, all))
            .SelectMany(placed => datacenter.Length == 0 && placed.Service.Datacenter != datacenters.Local
                ? placed.Instance.Checks().Concat(placed.Node?.Checks() ?? []) : placed.Instance.Checks())
            .DistinctBy(static check => (check.Owner.Key, check.Definition.Id)).Where(check => check.Status == (status ?? check.Status))));
    }

    public Task<Reply> ServicesOfAgentAsync(ConsulRequest request) =>
        ServeRegistrationsAsync(request, () => Reply.Json(ServicesById(request, OnAgent(request, mirror.Registry.All()))));

    public Task<Reply> ServiceOfAgentAsync(ConsulRequest request)
    {
        var id = request.RequireName("service ID");
        return queries.ServeAsync(request, [Topic.Registrations], () => mirror.Registry.RegistrationIndex, Answer, request.Text("hash"));

        Reply Answer()
        {
            // The order is that of the agent's list of services, which shows the same instance.
            var named = mirror.Registry.FindById(datacenters.Local, id, isOfCheck: false)
                .OrderBy(static one => StoredKeys.OfService(one.Registration.Name), StringComparer.OrdinalIgnoreCase);
            var instance = OnAgent(request, named)
                    .FirstOrDefault(one => !one.Registration.SharesId || agent.ScopeOf(request).IsHostOf(one.Registration))
                ?? throw RefusedException.NotFound($"unknown service ID: {id}");
            var (json, hash) = (CatalogJson.Service(instance), CatalogJson.ContentHashOf(instance));
            json["ContentHash"] = hash;
            return Reply.Json(json) with { ContentHash = hash };
        }
    }

    public Task<Reply> ChecksOfAgentAsync(ConsulRequest request) => ServeAllAsync(request, () => Reply.Json(CatalogJson.Map(
        Filtered(request, ChecksOnAgent(request), CatalogJson.Check, SampleCheck)
            .Select(static check => KeyValuePair.Create((string)check["CheckID"]!, check)),
        static check => check)));

    private Task<Reply> ServeServiceAsync(ConsulRequest request, Func<PlacedInstance, JsonObject> jsonOf)
    {
        var matches = MatcherOf(request, jsonOf);
        return ServeGroupAsync(request, instances => Items(request, Nearest(request, instances.Where(matches)), jsonOf));
    }

    private Task<Reply> ServeGroupAsync(ConsulRequest request, Func<IEnumerable<PlacedInstance>, Reply> answer)
    {
        var group = StoredKeys.OfService(request.RequireName("service name"));
        Spellings.RequireReader(group, request.Rights);
        return queries.ServeAsync(
            request, [Topic.OfGroup(group), Topic.OfGroup(StoredKeys.Node)],
            () => Math.Max(mirror.Registry.IndexOf(group), mirror.Registry.IndexOf(StoredKeys.Node)),
            () =>
            {
                // An empty list would make a load balancer drop all instances.
                Spellings.RequireReader(group, request.Rights);
                var instances = Spellings.Choose(mirror.Registry.In(group), request.Name, request.Rights);
                return answer(Visible(request, instances, SourceOf(request)));
            });
    }

    private Task<Reply> ServeRegistrationsAsync(ConsulRequest request, Func<Reply> answer) =>
        queries.ServeAsync(request, [Topic.Registrations], () => mirror.Registry.RegistrationIndex, answer);

    private Task<Reply> ServeAllAsync(ConsulRequest request, Func<Reply> answer) =>
        queries.ServeAsync(request, [Topic.Registry], () => mirror.Registry.Index, answer);

    // Without dc: the instances of this datacenter, and those of the others only if none of these is healthy.
    private IEnumerable<PlacedInstance> Nearest(ConsulRequest request, IEnumerable<PlacedInstance> instances)
    {
        var byLocality = instances.OrderBy(placed => !IsNear(request, placed.Service.NodeName))
            .ToLookup(placed => placed.Service.Datacenter == datacenters.Local);
        return byLocality[true].Concat(request.Text("dc").Length > 0 ? byLocality[false]
            : byLocality[true].Any(static placed => placed.Status != CheckStatus.Critical) ? []
            : byLocality[false].Where(agent.CanFillIn));
    }

    private IEnumerable<PlacedInstance> Visible(ConsulRequest request, IEnumerable<Instance> instances, string datacenter)
    {
        var (registry, hasMeta) = (mirror.Registry, NodeMetaOf(request));
        return instances
            .Where(one => (datacenter is "" or Datacenters.Any || one.Registration.Datacenter == datacenter)
                && request.Rights.Has(AccessRight.Read, one.Key))
            .Select(one => PlacedInstance.Of(one, registry).SeenWith(request.Rights)).Where(placed => hasMeta(placed.NodeRegistration));
    }

    // Of several with one id, the first is shown.
    private IEnumerable<Instance> OnAgent(ConsulRequest request, IEnumerable<Instance> instances)
    {
        var scope = agent.ScopeOf(request);
        return OnNode(request, instances, datacenters.Local, datacenters.Local).OrderBy(one => !scope.IsHostOf(one.Registration));
    }

    private IEnumerable<CheckState> ChecksOnAgent(ConsulRequest request)
    {
        var scope = agent.ScopeOf(request);
        return OnNode(request, datacenters.Local, datacenters.Local).SelectMany(static one => one.Checks())
            .OrderBy(check => !scope.IsHostOf(check.Owner.Registration, check.Definition.Id));
    }

    private IEnumerable<Instance> OnNode(ConsulRequest request, string datacenter, string node) =>
        OnNode(request, mirror.Registry.All(), datacenter, node);

    private IEnumerable<Instance> OnNode(ConsulRequest request, IEnumerable<Instance> instances, string datacenter, string node) =>
        Visible(request, instances.Where(one => one.Registration.IsOn(one.Registration.Datacenter, node)), datacenter)
            .Select(static placed => placed.Instance);

    private IEnumerable<JsonObject> Nodes(ConsulRequest request)
    {
        var datacenter = DatacenterOf(request);
        var agents = (datacenter == Datacenters.Any ? datacenters.All : [datacenter])
            .Select(name => Registration.OfAgent(name) with { NodeAddress = name == datacenters.Local ? request.LocalAddress : "" });
        var others = Visible(request, mirror.Registry.All(), datacenter)
            .Where(static one => one.Service.NodeName != one.Service.Datacenter && (one.Service.IsNode || one.Service.IsOfAgent))
            .DistinctBy(static one => (one.Service.Datacenter, one.Service.NodeName));
        return agents.Where(NodeMetaOf(request)).Select(static node => CatalogJson.Node(node, null))
            .Concat(Paid(request, others).Select(static placed => CatalogJson.Node(placed.NodeRegistration, placed.Instance)));
    }

    // There are no coordinates. So only the node itself is known to be near.
    private bool IsNear(ConsulRequest request, string node) =>
        request.Text("near") is { Length: > 0 } near && IsSame(node, near is "_agent" or "_ip" ? agent.AddressOf(request) : near);

    private static bool IsSame(string node, string other) => node.Equals(other, StringComparison.OrdinalIgnoreCase);

    // Empty: all datacenters. Prometheus would label their instances with its own one. Its requests have this wait, which is no setting.
    private string SourceOf(ConsulRequest request) =>
        request.Text("wait") == "120000ms" && !request.Has("passing") ? DatacenterOf(request) : request.Text("dc");

    // Everything in a request on which its list of services depends.
    private string ListNameOf(ConsulRequest request)
    {
        IEnumerable<string>[] parts =
        [
            [SourceOf(request), request.Text("filter")],
            request.Texts("node-meta"),
            request.Rights.Prefixes.Where(prefix => request.Rights.Has(AccessRight.Read, prefix)),
        ];
        return string.Join('/', parts.Select(static part => string.Concat(part.Select(static text => $"{text.Length}:{text}"))));
    }

    private string DatacenterOf(ConsulRequest request) => request.Text("dc") is { Length: > 0 } named ? named : datacenters.Local;

    private static Func<PlacedInstance, bool> MatcherOf(ConsulRequest request, Func<PlacedInstance, JsonObject> jsonOf)
    {
        var (filter, tags, mustPass) =
            (Filter.Parse(request.Text("filter"), () => jsonOf(PlacedInstance.Sample)), request.Texts("tag"), request.IsOn("passing"));
        return placed => (!mustPass || placed.Status == CheckStatus.Passing)
            && tags.All(tag => placed.Service.Tags.Contains(tag, StringComparer.OrdinalIgnoreCase))
            && (!request.Has("filter") || filter(WithSomeCheck(jsonOf(placed))));
    }

    // In Consul, every instance has the check of its agent. Filters on Checks rely on that.
    private static JsonObject WithSomeCheck(JsonObject item)
    {
        if (item["Checks"] is JsonArray { Count: 0 } checks)
        {
            checks.Add(new JsonObject { ["CheckID"] = "serfHealth", ["Status"] = "passing" });
        }

        return item;
    }

    private static Func<Registration, bool> NodeMetaOf(ConsulRequest request)
    {
        string[][] wanted = [.. request.Texts("node-meta").Select(static pair => pair.Split(':', 2))];
        return node => wanted.All(pair => node.Meta.GetValueOrDefault(pair[0]) == (pair.Length > 1 ? pair[1] : ""));
    }

    private static JsonObject ServicesById(ConsulRequest request, IEnumerable<Instance> instances) => CatalogJson.Map(
        Filtered(request, instances.Where(static one => !one.Registration.IsNode), CatalogJson.Service, PlacedInstance.Sample.Instance)
            .Select(static service => KeyValuePair.Create((string)service["ID"]!, service)),
        static service => service);

    private static Reply Checks(ConsulRequest request, IEnumerable<CheckState> checks) =>
        Reply.Array(Filtered(request, checks, CatalogJson.Check, SampleCheck));

    private static IEnumerable<JsonObject> Filtered<T>(ConsulRequest request, IEnumerable<T> items, Func<T, JsonObject> jsonOf, T sample) =>
        Paid(request, items).Select(jsonOf).Where(Filter.Parse(request.Text("filter"), () => jsonOf(sample)));

    private static Reply Items(ConsulRequest request, IEnumerable<PlacedInstance> instances, Func<PlacedInstance, JsonObject> jsonOf) =>
        Reply.Array(Paid(request, instances).Select(jsonOf));

    // What the items will cost as objects of JSON. Each check repeats the tags of its instance.
    private static T[] Paid<T>(ConsulRequest request, IEnumerable<T> items)
    {
        T[] all = [.. items];
        request.Memory.Take(all.Sum(static item => item switch
        {
            PlacedInstance placed => BytesOf(placed.Instance) + (placed.Node is { } node ? BytesOf(node) : 0),
            CheckState check => BytesOf(check),
            _ => BytesOf((Instance)(object)item!),
        }));
        return all;
    }

    private static long BytesOf(Instance instance) => 1024 + (4L * instance.Stored.Value.Length) + instance.Checks().Sum(BytesOf);

    private static long BytesOf(CheckState check) =>
        1024L + check.Output.Length + check.Owner.Registration.Tags.Sum(static tag => 64L + tag.Length);
}
