using System.Net;
using Kahuna;
using Kahuna.Communication.External.Grpc;
using Kahuna.Server.Communication;
using Kahuna.Server.Communication.Internode;
using Kahuna.Server.Configuration;
using Kommander;
using Kommander.Communication.Grpc;
using Kommander.Discovery;
using Kommander.Time;
using Kommander.WAL;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Nixie;

if (args is not [var folder, var own, .. var members] || !members.Contains(own) || !IPEndPoint.TryParse(own, out var address))
{
    Console.Error.WriteLine("usage: MultiDc.Comparison.Kahuna FOLDER ADDRESS:PORT MEMBER...   (all members; the first one is to lead)");
    return 64;
}

// The numbers are the defaults of Kahuna's own server.
ThreadPool.SetMinThreads(256, 128);
var logFolder = Directory.CreateDirectory(Path.Combine(folder, "log")).FullName;
var raftSettings = new RaftConfiguration
{
    NodeName = own,
    NodeId = Array.IndexOf(members, own) + 1,
    Host = address.Address.ToString(),
    Port = address.Port,
    GrpcScheme = "http://",
    InitialPartitions = 3,
};
var settings = new KahunaConfiguration
{
    InterNodeGrpcScheme = "http://",
    Storage = "rocksdb",
    StoragePath = Directory.CreateDirectory(Path.Combine(folder, "store")).FullName,
    StorageRevision = "v1",
    BackgroundWriterWorkers = 1,
    DirtyObjectsWriterDelay = 200,
    CacheEntryTtl = TimeSpan.FromMinutes(30),
    CacheEntriesToRemove = 100,
};

var builder = WebApplication.CreateSlimBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.WebHost.ConfigureKestrel(server => server.Listen(address, static port => port.Protocols = HttpProtocols.Http2));
builder.Services
    .AddSingleton(ConfigurationValidator.Validate(settings, logFolder))
    .AddSingleton<IRaft>(services => CreateRaft(services.GetRequiredService<ILogger<IRaft>>()))
    .AddSingleton(static services => new ActorSystem(services, services.GetRequiredService<ILogger<IRaft>>()))
    .AddSingleton<IInterNodeCommunication, GrpcInterNodeCommunication>()
    .AddSingleton<IKahuna, KahunaManager>()
    .AddSingleton(raftSettings.TransportSecurity)
    .AddNodeTransportGate()
    .AddGrpc();
await using var app = builder.Build();
app.MapGrpcRaftRoutes();
app.MapGrpcKahunaRoutes();

var (raft, store) = (app.Services.GetRequiredService<IRaft>(), (KahunaManager)app.Services.GetRequiredService<IKahuna>());
raftSettings.ApplicationDurabilityProvider = store.DurabilityProvider;
raft.OnLogRestored += store.OnLogRestored;
raft.OnReplicationReceived += store.OnReplicationReceived;
raft.OnReplicationError += store.OnReplicationError;
raft.OnLeaderChanged += store.OnLeaderChanged;
raft.OnLeadershipLost += store.OnLeadershipLost;
await app.StartAsync();
await raft.JoinCluster(app.Lifetime.ApplicationStopping);

// The script reads these lines to learn whether the first member leads.
var ledAll = false;
while (!app.Lifetime.ApplicationStopping.IsCancellationRequested)
{
    var leadsAll = true;
    for (var partition = 1; partition <= raftSettings.InitialPartitions; partition++)
    {
        var leads = await raft.AmILeaderQuick(partition);
        leadsAll &= leads;
        if (leads && own != members[0])
        {
            await raft.TransferLeadershipAsync(partition, members[0]);
        }
    }

    if (leadsAll != ledAll)
    {
        Console.WriteLine(leadsAll ? "leads all" : "leads not all");
        ledAll = leadsAll;
    }

    await Task.Delay(TimeSpan.FromSeconds(1));
}

return 0;

RaftManager CreateRaft(ILogger<IRaft> logger) => new(
    raftSettings,
    new StaticDiscovery([.. members.Except([own]).Select(static member => new RaftNode(member))]),
    new RocksDbWAL(logFolder, "v1", logger, syncWrites: true),
    new GrpcCommunication(),
    new HybridLogicalClock(),
    logger);
