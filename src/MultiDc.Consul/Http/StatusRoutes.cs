using System.Text.Json.Nodes;
using MultiDc.Consul.Sessions;

namespace MultiDc.Consul.Http;

/// <summary>What clients ask about the agent and the servers. Each datacenter stands for one of both.</summary>
internal sealed class StatusRoutes(Store store, Datacenters datacenters)
{
    // Clients decide by it which routes they use.
    private const string Version = "1.15.0";

    // Clients expect host:port. Nothing listens there.
    private const int ServerPort = 8300;

    private readonly Lock access = new();
    private Task<ReadResult>? leaderRead;

    public async Task<Reply> LeaderAsync(ConsulRequest request)
    {
        var read = await ReadAtLeaderAsync();
        return Reply.Json(read is ReadServed served ? $"{served.Datacenter}:{ServerPort}" : "");
    }

    public Task<Reply> PeersAsync(ConsulRequest request) =>
        Done(CatalogJson.Texts(datacenters.All.Select(static name => $"{name}:{ServerPort}")));

    public Task<Reply> DatacentersAsync(ConsulRequest request) => Done(CatalogJson.Texts(datacenters.All));

    public Task<Reply> MembersAsync(ConsulRequest request) => Task.FromResult(Reply.Array(
        (request.IsOn("wan") ? datacenters.All : [datacenters.Local]).Select(name => Member(request, name))
            .Where(Filter.Parse(request.Text("filter"), () => Member(request, datacenters.Local)))));

    // Clients read it as an object of objects.
    public Task<Reply> SelfAsync(ConsulRequest request) => Done(new JsonObject
    {
        ["Config"] = new JsonObject
        {
            ["Datacenter"] = datacenters.Local,
            ["NodeName"] = datacenters.Local,
            ["Server"] = true,
            ["Version"] = Version,
            ["SessionTTLMin"] = Session.MinTtl.Ticks * TimeSpan.NanosecondsPerTick,
        },
        ["Member"] = Member(request, datacenters.Local),
        ["Meta"] = new JsonObject(),
    });

    // No follower serves a read with priority. Callers share one, so that they cannot crowd out the renewals of leases.
    private Task<ReadResult> ReadAtLeaderAsync()
    {
        lock (access)
        {
            if (leaderRead is not { IsCompleted: false })
            {
                leaderRead = store.Client.WithPriority()
                    .GetAsync(store.Keyspace, StoredKeys.Bytes(StoredKeys.Version), ReadLevel.Linearizable, store.Timeout);
            }

            return leaderRead;
        }
    }

    private JsonObject Member(ConsulRequest request, string name) => new()
    {
        ["Name"] = name,
        ["Addr"] = name == datacenters.Local ? request.LocalAddress : "",
        ["Port"] = name == datacenters.Local ? request.Context.Connection.LocalPort : 0,
        ["Tags"] = new JsonObject { ["dc"] = name, ["role"] = "consul", ["build"] = Version },

        // Alive or failed, in the numbers of Serf.
        ["Status"] = store.Client.Links?.TryGetLink(new(name), out var link) == true && link is { IsUp: false } ? 4 : 1,
    };

    private static Task<Reply> Done(JsonNode json) => Task.FromResult(Reply.Json(json));
}
