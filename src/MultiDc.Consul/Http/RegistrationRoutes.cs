using MultiDc.Access;
using MultiDc.Consul.Services;
using MultiDc.Consul.Upkeep;

namespace MultiDc.Consul.Http;

/// <summary>
/// The writes of <c>/v1/agent</c> and <c>/v1/catalog</c>. The agent is the datacenter, so any of its gateways serves an instance.
/// </summary>
internal sealed class RegistrationRoutes(RegistryWriter writer, Datacenters datacenters)
{
    private Registration Agent => Registration.OfAgent(datacenters.Local);

    public async Task<Reply> RegisterServiceAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        var service = RegistrationParser.ServiceOf(body, "Name", Agent with { NodeAddress = request.RemoteAddress });
        return Reply.Written(await writer.RegisterAsync(
            service, RegistrationParser.ChecksOf(body, service), request.IsOn("replace-existing-checks"), request.Rights));
    }

    public async Task<Reply> DeregisterServiceAsync(ConsulRequest request) =>
        Reply.Written(await writer.DeregisterAsync(Agent, request.RequireName("service ID"), request.Rights));

    public async Task<Reply> MaintainAsync(ConsulRequest request)
    {
        var reason = request.Text("enable").Length == 0 ? throw RefusedException.BadRequest("Missing value for enable")
            : !request.IsOn("enable") ? null
            : request.Text("reason") is { Length: > 0 } given
                ? given : "Maintenance mode is enabled for this service, but no reason was provided";
        return Reply.Written(await writer.SetMaintenanceAsync(Agent, request.RequireName("service ID"), reason, request.Rights));
    }

    public async Task<Reply> RegisterCheckAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        return Reply.Written(await writer.AddCheckAsync(Agent, body.Text("ServiceID"), RegistrationParser.CheckOf(body), request.Rights));
    }

    public async Task<Reply> DeregisterCheckAsync(ConsulRequest request) =>
        Reply.Written(await writer.RemoveCheckAsync(Agent, request.RequireName("check ID"), request.Rights));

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
            Meta = body.TextMap("NodeMeta"),
            TaggedAddresses = body.TextMap("TaggedAddresses")
                .ToDictionary(static one => one.Key, static one => new TaggedAddress(one.Value, 0)),
        };
        var writesNode = !body.Flag("SkipNodeUpdate");
        if (writesNode && node.NodeAddress.Length == 0)
        {
            throw RefusedException.BadRequest("Must provide address if SkipNodeUpdate is not set");
        }

        var service = body.Has("Service") ? RegistrationParser.ServiceOf(body.Object("Service"), "Service", node) : null;
        var checks = RegistrationParser.ChecksIn(body)
            .ToLookup(static check => check.Text("ServiceID"), RegistrationParser.ExternalCheckOf);
        request.Rights.Require(AccessRight.Write, (service ?? node).Key);
        _ = (service ?? node).ToBytes();
        foreach (var others in checks.Where(all => all.Key != service?.Id))
        {
            await writer.RequireOwnerAsync(node, others.Key, request.Rights);
        }

        var revision = writesNode ? await writer.RegisterAsync(node, [], replacesChecks: false, request.Rights) : 0;
        revision = service is null
            ? revision : await writer.RegisterAsync(service, [.. checks[service.Id]], replacesChecks: false, request.Rights);
        foreach (var (serviceId, check) in checks.Where(all => all.Key != service?.Id)
            .SelectMany(static all => all.Select(check => (all.Key, check))))
        {
            revision = await writer.AddCheckAsync(node, serviceId, check, request.Rights);
        }

        return Reply.Written(revision, true);
    }

    // The datacenter may have been removed. Its instances stay until somebody does this.
    public async Task<Reply> DeregisterInCatalogAsync(ConsulRequest request)
    {
        var body = await request.ReadJsonAsync();
        var node = NodeOf(body, DatacenterOf(request, body) is { Length: > 0 } named ? named : datacenters.Local);
        return Reply.Written(
            await (body.Has("ServiceID") ? writer.DeregisterAsync(node, body.Text("ServiceID"), request.Rights)
                : body.Has("CheckID") ? writer.RemoveCheckAsync(node, body.Text("CheckID"), request.Rights)
                : writer.DeregisterNodeAsync(node, request.Rights)),
            true);
    }

    private async Task<Reply> ReportAsync(ConsulRequest request, CheckStatus status, string output) =>
        Reply.Written(await writer.ReportAsync(Agent, request.RequireName("check ID"), CheckResult.Of(status, output), request.Rights));

    private static string DatacenterOf(ConsulRequest request, JsonFields body) =>
        body.Has("Datacenter") ? body.Text("Datacenter") : request.Text("dc");

    private static Registration NodeOf(JsonFields body, string datacenter) =>
        new(datacenter, body.Has("Node")
            ? body.Text("Node") : throw RefusedException.BadRequest("Must provide node: the body needs the member Node"), "", "");
}
