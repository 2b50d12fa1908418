using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Upgrade.Client;

// tour FILE: uses every member once and ends with 0, or tells what was not as promised.
// load FILE HISTORY FIRST-CLIENT: reads and writes until standard input ends, then writes down what every operation came to.
//   It takes orders meanwhile: "work COUNT" waits for so many operations, "tour" is as above, "values ROUND" runs StoredValues,
//   and "large KEYSPACE ROUND" runs LargeState.
// twice FILE keeps|forgets: writes, and again when standard input ends. Meanwhile the system restarts, and keeps or forgets its keys.
// streams FILE KEYSPACE PORT: runs StreamSilo until standard input ends.
// application FILE PORT: runs StreamSilo with global grains and reminders, set up as its release recommends.
// orders FILE PORT: runs OrderSilo until standard input ends.
// follower FILE KEYSPACE VALUE: runs FollowerWrite.
// json: prints results in the form of release 0.2.0.
#if RELEASE_0_2_0 || TODAY
if (args is ["json"])
{
    ResultJson.Print();
    return;
}
#endif

var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Configuration.AddJsonFile(Path.GetFullPath(args[1]));
builder.Logging.AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace).SetMinimumLevel(LogLevel.Error);
#if !RELEASE_0_1_0 && !RELEASE_0_2_0 && !RELEASE_0_3_0 && !RELEASE_0_4_0
switch (args)
{
    case ["streams", _, var keyspace, var port]:
        await StreamSilo.RunAsync(builder, keyspace, int.Parse(port));
        return;
    case ["application", _, var port]:
        await StreamSilo.RunApplicationAsync(builder, int.Parse(port));
        return;
    case ["orders", _, var port]:
        await OrderSilo.RunAsync(builder, int.Parse(port));
        return;
    case ["follower", _, var keyspace, var value]:
        await FollowerWrite.RunAsync(builder, keyspace, value);
        return;
}
#endif

builder.Services.AddMultiDcClient(builder.Configuration);
using var host = builder.Build();
await host.StartAsync();
var client = host.Services.GetRequiredService<IMultiDcClient>();
switch (args[0])
{
    case "tour":
        await new Tour(client).RunAsync();
        Console.WriteLine("every member did what it promises");
        break;
    case "load":
        await using (var history = File.Create(args[2]))
        {
            await new Load(client, int.Parse(args[3], System.Globalization.CultureInfo.InvariantCulture)).RunAsync(Console.In, history);
        }

        break;
    case "twice":
        await new Twice(client).RunAsync(Console.In, keepsKeys: args[2] == "keeps");
        break;
    default:
        throw new ArgumentException($"'{args[0]}' is none of tour, load and twice");
}

await host.StopAsync();
