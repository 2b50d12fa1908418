using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Bank;
using Orleans.Configuration;

// One silo with its callers. The drill gives orders on standard input, and judges the file of events.
if (args is not [var configuration, var application, var cluster, var endpoint, var eventFile, var mode and ("global" or "plain")])
{
    Console.Error.WriteLine("usage: multidc-bank CONFIGURATION APPLICATION CLUSTER ADDRESS:PORT EVENTS global|plain");
    return 2;
}

using var log = new StreamWriter($"{eventFile}.log") { AutoFlush = true };
Console.SetError(log);
var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Configuration.AddJsonFile(Path.GetFullPath(configuration)).AddInMemoryCollection([new("MultiDc:Application", application)]);
builder.Logging.AddSimpleConsole(static console => (console.SingleLine, console.TimestampFormat) = (true, "HH:mm:ss.fff "))
    .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace)
    .SetMinimumLevel(LogLevel.Warning).AddFilter("MultiDc.OrleansProviders", LogLevel.Information);
builder.UseOrleans(silo =>
{
    var address = IPEndPoint.Parse(endpoint);
    silo.ConfigureEndpoints(address.Address, address.Port, gatewayPort: 0).Configure<ClusterOptions>(ids => ids.ClusterId = cluster)
        .UseMultiDcClustering().AddMultiDcGrainStorageAsDefault().AddStateStorageBasedLogConsistencyProviderAsDefault().UseTransactions();
#if !RELEASE_0_3_0
    if (mode == "global")
    {
        // A key such as "dc2/7" names its home. So each fault meets grains, and they return afterwards.
        silo.UseMultiDcGlobalGrains(static options =>
            (options.AllApplicationGrains, options.Home) = (true, static grain => $"{grain.Key}".Split('/')[0]));
    }
#endif
});
using var host = builder.Build();
await host.StartAsync();
using var events = new StreamWriter(eventFile) { AutoFlush = true };
var callers = ActivatorUtilities.CreateInstance<Callers>(host.Services, TextWriter.Synchronized(events));
while (await Task.Run(Console.ReadLine) is { } order)
{
    Console.WriteLine($"{order}\t{await callers.ObeyAsync(order.Split(' '))}");
}

await callers.ObeyAsync(["rest"]);
await host.StopAsync();
return 0;
