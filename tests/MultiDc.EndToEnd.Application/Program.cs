using System.Net;
using MultiDc.AspNetCore;
using MultiDc.Client.Hosting;
using MultiDc.EndToEnd.Application;
using MultiDc.EndToEnd.Application.Streams;
using MultiDc.OrleansProviders;
using Orleans.Configuration;

// A web server and a silo. By default, they store everything in the keyspace "default". The process ends when its input is closed.
if (args is not [var configuration, var cluster, var endpoint])
{
    Console.Error.WriteLine("usage: MultiDc.EndToEnd.Application CONFIGURATION CLUSTER ADDRESS:PORT");
    return 2;
}

var builder = WebApplication.CreateSlimBuilder();
builder.Configuration.AddJsonFile(Path.GetFullPath(configuration)).AddInMemoryCollection([new("MultiDc:Application", "app")]);
builder.Logging.AddSimpleConsole(static console =>
{
    console.SingleLine = true;
    console.TimestampFormat = "HH:mm:ss.fff ";
});
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.WebHost.UseUrls("http://127.0.0.1:0");
var streams = builder.Configuration.GetSection("Streams");
builder.UseOrleans(silo =>
{
    var address = IPEndPoint.Parse(endpoint);
    silo.ConfigureEndpoints(address.Address, address.Port, gatewayPort: 0).Configure<ClusterOptions>(ids => ids.ClusterId = cluster);
    silo.UseMultiDcClustering(clustering =>
    {
        clustering.InitializationTimeout = TimeSpan.FromMinutes(5);
        clustering.Keyspace = builder.Configuration["MembershipKeyspace"] ?? clustering.Keyspace;
    });
    silo.AddMultiDcGrainStorageAsDefault().UseMultiDcReminderService().WaitForMultiDc();
    if (streams.Exists())
    {
        StreamSetup.Add(silo, streams);
    }
    else
    {
        // These tests are about the providers, so each cluster has its own copies.
        silo.Configure<MultiDcGlobalGrainOptions>(static options => options.AllApplicationGrains = false);
    }

    // With the default periods, a split could end before these tables are used again.
    silo.Configure<ClusterMembershipOptions>(static membership =>
    {
        membership.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
        membership.TableRefreshTimeout = TimeSpan.FromSeconds(5);
    });
    silo.Configure<ReminderOptions>(static reminders =>
    {
        reminders.MinimumReminderPeriod = TimeSpan.FromSeconds(1);
        reminders.RefreshReminderListPeriod = TimeSpan.FromSeconds(5);
    });
});
builder.Services.AddMultiDcCache();
builder.Services.AddDataProtection().PersistKeysToMultiDc();
builder.Services.AddSession(static session => session.IdleTimeout = TimeSpan.FromHours(1));
builder.Services.AddSingleton(
    services => new LockDesk(services.GetMultiDcClient(), services.GetMultiDcLocks(), cluster, TimeProvider.System));

await using var app = builder.Build();
app.UseSession();
Routes.Map(app);
if (streams.Exists())
{
    StreamSetup.Map(app);
}

await app.StartAsync();
Console.WriteLine($"serves on {app.Urls.Single()}");
await Task.Run(Console.In.ReadToEnd);
await app.StopAsync();
return 0;
