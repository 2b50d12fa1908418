using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Upgrade.Frozen;

// A fact is a line with three columns: a kind of data, the name under which it was stored, and its value.
//   CONFIG store NAME        stores every kind of data under the name, and prints the facts
//   CONFIG transfer PID...   kills these silos in the middle of transactions, and prints the facts
//   CONFIG read              takes facts from standard input, and prints them with the values that it finds
//   CONFIG keys KEYSPACE...  lists the keys
// The program exits without stopping its hosts, so it leaves its locks, claims and undelivered events behind, as a crash does.
var builder = CreateBuilder();
builder.Services.AddMultiDcClient(builder.Configuration);
var host = builder.Build();
await host.StartAsync();
var client = host.Services.GetRequiredService<IMultiDcClient>();
switch (args[1..])
{
    case ["store", var name]:
        await Keyspaces.CreateMissingAsync(client);
        foreach (var kind in ListKinds(isStoring: true))
        {
            Console.WriteLine($"{kind.Name}\t{name}\t{await kind.StoreAsync(name)}");
        }

        break;
    case ["transfer", .. var silos]:
        await new Transfers(client).InterruptAsync([.. silos.Select(static id => int.Parse(id, CultureInfo.InvariantCulture))]);
        break;
    case ["read"]:
        var readers = ListKinds(isStoring: false).ToDictionary(static kind => kind.Name, static kind => kind.ReadAsync);
        readers.Add(Transfers.Kind, new Transfers(client).ReadAsync);
        while (Console.ReadLine()?.Split('\t') is [var kindName, var storedAs, _])
        {
            Console.WriteLine($"{kindName}\t{storedAs}\t{await readers[kindName](storedAs)}");
        }

        break;
    case ["keys", .. var keyspaces]:
        await KeyListing.PrintAsync(client, keyspaces);
        break;
    default:
        throw new ArgumentException($"'{string.Join(' ', args)}' is not a command.");
}

HostApplicationBuilder CreateBuilder()
{
    var created = Host.CreateEmptyApplicationBuilder(new());
    created.Configuration.AddJsonFile(Path.GetFullPath(args[0]));
    created.Logging.AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace).SetMinimumLevel(LogLevel.Error);
    return created;
}

DataKind[] ListKinds(bool isStoring) =>
[
    .. new ClientData(client).Kinds,
    .. new ProviderData(client).Kinds,
    .. ConsulData.Kinds,
    .. new GrainData(client, CreateBuilder(), isStoring).Kinds,
];
