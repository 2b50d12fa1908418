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
// streams FILE KEYSPACE PORT: runs StreamSilo until standard input ends.
// application FILE PORT providers|one-line: runs StreamSilo with global grains and reminders, set up in that way.
// orders FILE PORT plain|indexed: runs OrderSilo until standard input ends.
// follower FILE KEYSPACE VALUE: runs FollowerWrite.

var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Configuration.AddJsonFile(Path.GetFullPath(args[1]));
builder.Logging.AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace).SetMinimumLevel(LogLevel.Error);
switch (args)
{
    case ["streams", _, var keyspace, var port]:
        await StreamSilo.RunAsync(builder, keyspace, int.Parse(port));
        return;
    case ["application", _, var port, var setup]:
        await StreamSilo.RunApplicationAsync(builder, int.Parse(port), usesOneLine: setup == "one-line");
        return;
    case ["orders", _, var port, var version]:
        await OrderSilo.RunAsync(builder, int.Parse(port), hasIndexes: version == "indexed");
        return;
    case ["follower", _, var keyspace, var value]:
        await FollowerWrite.RunAsync(builder, keyspace, value);
        return;
}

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
    default:
        throw new ArgumentException($"'{args[0]}' is not a command.");
}

await host.StopAsync();
