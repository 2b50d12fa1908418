using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Bank;
using MultiDc.Bank.Deadlines;
using MultiDc.Bank.Streams;
using MultiDc.OrleansProviders;
using Orleans.Configuration;

// One silo with its callers, or an Orleans client. The drill gives orders on standard input, and judges the file of events.
if (args is not [var configuration, var application, var cluster, var endpoint, var eventFile, var mode, .. var gateway]
    || gateway.Length > 1 || mode is not ("global" or "plain" or "streams" or "streams-unchecked" or "deadlines"))
{
    Console.Error.WriteLine(
        "usage: multidc-bank CONFIGURATION APPLICATION CLUSTER ADDRESS:PORT EVENTS global|plain|streams|streams-unchecked|deadlines "
        + "[GATEWAY-PORT|client]");
    return 2;
}

using var log = new StreamWriter($"{eventFile}.log") { AutoFlush = true };
Console.SetError(log);
using var events = TextWriter.Synchronized(new StreamWriter(eventFile) { AutoFlush = true });
var hasStreams = mode is "streams" or "streams-unchecked";
var hasDeadlines = mode is "deadlines";

// These drills split the keyspace, so they create one for the application.
var keyspace = hasStreams || hasDeadlines ? application : "default";
var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Configuration.AddJsonFile(Path.GetFullPath(configuration)).AddInMemoryCollection([new("MultiDc:Application", application)]);
builder.Logging.AddSimpleConsole(static console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "))
    .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace)
    .SetMinimumLevel(LogLevel.Warning).AddFilter("MultiDc.OrleansProviders", LogLevel.Information);
if (gateway is ["client"])
{
    builder.UseOrleansClient(client => client.Configure<ClusterOptions>(ids => ids.ClusterId = cluster)
        .UseMultiDcClustering(options => options.Keyspace = keyspace).UseMultiDcGlobalGrains().UseTransactions());
}
else
{
    builder.UseOrleans(ConfigureSilo);
}

using var host = builder.Build();
await host.StartAsync();
var callers = ActivatorUtilities.CreateInstance<Callers>(host.Services, events);
using var hits = callers.RecordHits();
Func<string[], Task<string>> obey = callers.ObeyAsync;
if (hasStreams && gateway is not ["client"])
{
    obey = ActivatorUtilities.CreateInstance<StreamOrders>(host.Services, Path.GetFileName(eventFile)).ObeyAsync;
}

if (hasDeadlines)
{
    obey = ActivatorUtilities.CreateInstance<SeatOrders>(host.Services, Path.GetFileName(eventFile)).ObeyAsync;
}

while (await Task.Run(Console.ReadLine) is { } order)
{
    Console.WriteLine($"{order}\t{await AnswerAsync(order.Split(' '))}");
}

await obey(["rest"]);
await host.StopAsync();
return 0;

async Task<string> AnswerAsync(string[] order) => order switch
{
    ["idle", ..] => "",
    ["host", var home, var set] => $"{await new Survey(host.Services).HostAsync(home, set)}",
    ["reach", var home, .. var sets] => $"{await new Survey(host.Services).ReachAsync(home, sets)}",
    _ => await obey(order),
};

void ConfigureSilo(ISiloBuilder silo)
{
    var address = IPEndPoint.Parse(endpoint);
    var gatewayPort = gateway is [var port] ? int.Parse(port) : 0;
    silo.ConfigureEndpoints(address.Address, address.Port, gatewayPort).Configure<ClusterOptions>(ids => ids.ClusterId = cluster)
        .UseMultiDcClustering(options => options.Keyspace = keyspace)
        .AddMultiDcGrainStorageAsDefault(options => options.Keyspace = keyspace)
        .AddStateStorageBasedLogConsistencyProviderAsDefault().UseTransactions();
    if (mode != "plain")
    {
        // A key such as "dc2/7" names its home. So each fault meets grains, and they return afterwards.
        silo.UseMultiDcGlobalGrains(static options => options.Home = static grain => $"{grain.Key}".Split('/')[0]);
    }
    else
    {
        // The drill must notice that each cluster has its own copies.
        silo.Configure<MultiDcGlobalGrainOptions>(static options => options.AllApplicationGrains = false);
    }

    if (hasDeadlines)
    {
        silo.Services.AddSingleton(new SeatEvents(events));
    }
    else
    {
        SeatOrders.RemoveGrains(silo);
    }

    if (hasStreams)
    {
        StreamSetup.Add(silo, events, checksTokens: mode == "streams");
    }
    else
    {
        StreamSetup.RemoveConsumers(silo);
    }
}
