using MultiDc.Access;
using MultiDc.Consul.Services;
using MultiDc.Consul.Upkeep;

namespace MultiDc.Consul.Http;

/// <summary>The writes of <c>/v1/agent</c> and <c>/v1/catalog</c>. Any gateway of its datacenter serves an instance.</summary>
internal sealed class RegistrationRoutes(RegistryWriter writer, Datacenters datacenters, Agent agent)
{
    public async Task<Reply> RegisterServiceAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        var scope = agent.ScopeOf(request, body.Text("Address"));
        var service = RegistrationParser.ServiceOf(body, "Name", scope.Node with { NodeAddress = agent.AddressOf(request) });
        return Reply.Written(await writer.RegisterAsync(
            service with { IsOfHost = true }, [.. RegistrationParser.ChecksOf(body, service).Select(HeardHere)],
            request.IsOn("replace-existing-checks"), scope));
    }

    public async Task<Reply> DeregisterServiceAsync(ConsulRequest request) =>
        Reply.Written(await writer.DeregisterAsync(agent.ScopeOf(request), request.RequireName("service ID")));

    public async Task<Reply> MaintainAsync(ConsulRequest request)
    {
        var reason = request.Text("enable").Length == 0 ? throw RefusedException.BadRequest("Missing value for enable")
            : !request.IsOn("enable") ? null
            : request.Text("reason") is { Length: > 0 } given
                ? given : "Maintenance mode is enabled for this service, but no reason was provided";
        return Reply.Written(await writer.SetMaintenanceAsync(agent.ScopeOf(request), request.RequireName("service ID"), reason));
    }

    public async Task<Reply> RegisterCheckAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        var check = HeardHere(RegistrationParser.CheckOf(body));
        return Reply.Written(await writer.AddCheckAsync(agent.ScopeOf(request), body.Text("ServiceID"), check));
    }

    public async Task<Reply> DeregisterCheckAsync(ConsulRequest request) =>
        Reply.Written(await writer.RemoveCheckAsync(agent.ScopeOf(request), request.RequireName("check ID")));

    public Task<Reply> ReportAsync(ConsulRequest request, CheckStatus status) => ReportAsync(request, status, request.Text("note"));

    public async Task<Reply> UpdateCheckAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        return await ReportAsync(request, CheckResult.Parse(body.Text("Status")), body.Text("Output"));
    }

    /// <summary>Writes the node, the service and further checks one after the other.</summary>
    public async Task<Reply> RegisterInCatalogAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        var node = NodeOf(body, datacenters.Require(DatacenterOf(request, body))) with
        {
            NodeAddress = body.Text("Address"),
            NodeId = !body.Has("ID") ? null : Guid.TryParseExact(body.Text("ID"), "D", out var id) ? id
                : throw RefusedException.BadRequest("Bad node ID: it must be a UUID"),
            Locality = body.Raw("Locality"),
            Meta = body.TextMap("NodeMeta"),
            TaggedAddresses = body.TextMap("TaggedAddresses")
                .ToDictionary(static one => one.Key, static one => new TaggedAddress(one.Value, 0)),
        };
        var scope = new NodeScope(node, request.Rights);
        var writesNode = !body.Flag("SkipNodeUpdate");
        if (writesNode && node.NodeAddress.Length == 0)
        {
            throw RefusedException.BadRequest("Must provide address if SkipNodeUpdate is not set");
        }

        if (RegistrationParser.ChecksIn(body).Any(check => check.Has("Node") && !node.IsOn(node.Datacenter, check.Text("Node"))))
        {
            throw RefusedException.BadRequest("the Node of a check must be that of the registration");
        }

        var service = body.Has("Service") ? RegistrationParser.ServiceOf(body.Object("Service"), "Service", node) : null;
        var checks = RegistrationParser.ChecksIn(body)
            .ToLookup(static check => check.Text("ServiceID"), RegistrationParser.ExternalCheckOf);
        request.Rights.Require(AccessRight.Write, (service ?? node).Key);
        _ = (service ?? node).ToBytes();
        Registration.RequireFewChecks(checks.Select(static ofOwner => ofOwner.Count()).DefaultIfEmpty().Max());
        foreach (var others in checks.Where(all => all.Key != service?.Id))
        {
            await writer.RequireOwnerAsync(scope, others.Key);
        }

        writesNode = writesNode || (request.Rights.Has(AccessRight.Write, node.Key) && !await writer.HasNodeAsync(scope));
        var revision = writesNode ? await writer.RegisterAsync(node, [], replacesChecks: false, scope) : 0;
        revision = service is null
            ? revision : await writer.RegisterAsync(service, [.. checks[service.Id]], replacesChecks: false, scope);
        foreach (var (serviceId, check) in checks.Where(all => all.Key != service?.Id)
            .SelectMany(static all => all.Select(check => (all.Key, check))))
        {
            revision = await writer.AddCheckAsync(scope, serviceId, check);
        }

        return Reply.Written(revision, true);
    }

    // The datacenter may have been removed. Its instances stay until somebody does this.
    public async Task<Reply> DeregisterInCatalogAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        var node = NodeOf(body, DatacenterOf(request, body) is { Length: > 0 } named ? named : datacenters.Local);
        var scope = new NodeScope(node, request.Rights);
        return Reply.Written(
            await (body.Has("ServiceID") ? writer.DeregisterAsync(scope, body.Text("ServiceID"))
                : body.Has("CheckID") ? writer.RemoveCheckAsync(scope, body.Text("CheckID"))
                : writer.DeregisterNodeAsync(scope)),
            true);
    }

    private async Task<Reply> ReportAsync(ConsulRequest request, CheckStatus status, string output) =>
        Reply.Written(await writer.ReportAsync(
            agent.ScopeOf(request), request.RequireName("check ID"), CheckResult.Of(status, output, agent.Name ?? "")));

    private NewCheck HeardHere(NewCheck check) => check.Definition is { Kind: CheckKind.Ttl, DeregisterAfter.Ticks: > 0 }
        ? check with { Definition = check.Definition with { Gateway = agent.Name } } : check;

    private static string DatacenterOf(ConsulRequest request, JsonFields body) =>
        body.Has("Datacenter") ? body.Text("Datacenter") : request.Text("dc");

    private static Registration NodeOf(JsonFields body, string datacenter) =>
        new(datacenter, body.Has("Node")
            ? body.Text("Node") : throw RefusedException.BadRequest("Must provide node: the body needs the member Node"), "", "");
}
