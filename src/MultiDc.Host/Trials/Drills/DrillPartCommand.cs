using System.CommandLine;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using MultiDc.Client;
using MultiDc.Client.Hosting;
using MultiDc.Client.Identity;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Routing.Links;
using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Drills.Gray;
using MultiDc.Trials.Drills.Journey;
using MultiDc.Trials.Drills.Overload;
using MultiDc.Trials.Drills.Retrying;
using MultiDc.Trials.Drills.Soak;
using MultiDc.Trials.Drills.Splitting;
using MultiDc.Trials.Drills.Watching;

namespace MultiDc.Trials.Drills;

/// <summary>Returns the output of <c>multidc status --json</c>. Every part understands this order and the next two.</summary>
internal sealed record StatusOrder : Order<string>;

/// <summary>Returns the name that a keyspace has in the names of its shards.</summary>
internal sealed record GroupOrder(string Keyspace) : Order<string>;

/// <summary>Drops a keyspace.</summary>
internal sealed record DropOrder(string Keyspace) : Order<DropResult>;

/// <summary>Whether the keyspace is certainly gone, and what the system answered.</summary>
internal sealed record DropResult(bool IsDropped, string Description);

/// <summary>The task of a drill's process that uses a client of MultiDc.</summary>
internal interface IDrillPart : IAsyncDisposable
{
    /// <summary>Carries out an order. Returns null if it does not know the order.</summary>
    Task<Answer?> ObeyAsync(Order order, CancellationToken stop);
}

/// <summary>What a part of a drill needs.</summary>
/// <param name="Client">The client of MultiDc.</param>
/// <param name="Links">Its connections to the datacenters.</param>
/// <param name="Datacenter">The datacenter of the process.</param>
/// <param name="StartedAt">The timestamp of the drill's start. All processes of a machine share this clock.</param>
/// <param name="Settings">The settings of the part, as JSON.</param>
internal sealed record DrillSurroundings(IMultiDcClient Client, IDatacenterLinks Links, string Datacenter, long StartedAt, string Settings)
{
    /// <summary>The prefix of the drill's keys, which is different in each drill.</summary>
    public string Prefix => PrefixOf(StartedAt);

    /// <summary>The same, for other code than parts.</summary>
    public static string PrefixOf(long startedAt) => $"drill-{startedAt:x}";

    public T Read<T>() => JsonSerializer.Deserialize<T>(Settings, JsonSerializerOptions.Strict)!;
}

/// <summary>The hidden command that a drill starts in the network of each datacenter. It stands for a web app.</summary>
internal static class DrillPartCommand
{
    public const string Name = "drill-part";

    private static readonly IReadOnlyDictionary<string, Func<DrillSurroundings, IDrillPart>> Parts = new Dictionary<string, Func<DrillSurroundings, IDrillPart>>
    {
        [LoadPart.Name] = static surroundings => new LoadPart(surroundings),
        [FloodPart.Name] = static surroundings => new FloodPart(surroundings),
        [ChurnPart.Name] = static surroundings => new ChurnPart(surroundings),
        [CrowdPart.Name] = static surroundings => new CrowdPart(surroundings),
        [JourneyPart.Name] = static surroundings => new JourneyPart(surroundings),
        [StormPart.Name] = static surroundings => new StormPart(surroundings),
        [BankPart.Name] = static surroundings => new BankPart(surroundings, surroundings.Read<BankSettings>()),
        [SplitPart.Name] = static surroundings => new SplitPart(surroundings),
        [GrayPart.Name] = static surroundings => new GrayPart(surroundings),
        [SoakPart.Name] = static surroundings => new SoakPart(surroundings),
    };

    /// <summary>The command line that starts a part.</summary>
    public static string[] Of(string part, string configuration, string datacenter, long startedAt, object? settings) =>
        [Name, part, configuration, datacenter, $"{startedAt}", JsonSerializer.Serialize(settings)];

    public static Command Create()
    {
        var part = new Argument<string>("part");
        var configuration = new Argument<FileInfo>("configuration");
        var datacenter = new Argument<string>("datacenter");
        var startedAt = new Argument<long>("started-at");
        var settings = new Argument<string>("settings");
        part.AcceptOnlyFromAmong([.. Parts.Keys]);
        var command = new Command(Name, "A client's process in a drill (started by the drill itself).")
        {
            part, configuration, datacenter, startedAt, settings,
        };
        command.Hidden = true;
        command.SetAction((result, stop) => RunAsync(
            Parts[result.GetRequiredValue(part)],
            result.GetRequiredValue(configuration).FullName,
            result.GetRequiredValue(datacenter),
            result.GetValue(startedAt),
            result.GetRequiredValue(settings),
            stop));
        return command;
    }

    private static async Task<int> RunAsync(
        Func<DrillSurroundings, IDrillPart> create, string configuration, string datacenter, long startedAt, string settings,
        CancellationToken stop)
    {
        var services = new ServiceCollection();
        services.AddLogging(static logging => logging.SetMinimumLevel(LogLevel.Error).AddSimpleConsole());

        // The standard output carries the answers to orders.
        services.Configure<ConsoleLoggerOptions>(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        services.AddMultiDcClient(new ConfigurationBuilder().AddJsonFile(configuration).Build(), options =>
        {
            options.Datacenter = datacenter;

            // The configuration is a silo's. With its certificate, this process would have no rights.
            if (Environment.GetEnvironmentVariable("MULTIDC_IDENTITY") is { Length: > 0 } identity && options.Tls.CaFile.Length > 0)
            {
                (options.Tls.CertificateFile, options.Tls.KeyFile) = (identity, "");
            }
        });
        await using var provider = services.BuildServiceProvider();
        var client = provider.GetRequiredService<IMultiDcClient>();
        await using var part = create(new(client, provider.GetRequiredService<ClientLinks>().Links, datacenter, startedAt, settings));
        await DrillProcess.FollowOrdersAsync(order => ObeyAsync(client, part, order, stop), stop);
        return (int)ExitCode.Done;
    }

    private static async Task<Answer?> ObeyAsync(IMultiDcClient client, IDrillPart part, Order order, CancellationToken stop)
    {
        switch (order)
        {
            case StatusOrder status:
                return status.Answer(await StatusAsync(client, stop));
            case GroupOrder group:
                var ring = await client.GetRingAsync(stop);
                return group.Answer(ring is not null && ring.TryGetKeyspace(group.Keyspace, out var found) ? found.Group : group.Keyspace);
            case DropOrder drop:
                var result = await client.DropKeyspaceAsync(drop.Keyspace, stop);
                result = result is Applied ? await client.EraseKeyspaceAsync(drop.Keyspace, null, stop) : result;
                return drop.Answer(new(result is Applied, $"{result}".ReplaceLineEndings(" ")));
            default:
                return await part.ObeyAsync(order, stop);
        }
    }

    private static async Task<string> StatusAsync(IMultiDcClient client, CancellationToken stop)
    {
        using var lines = new StringWriter();
        new JsonResultWriter(lines).Status(await client.GetRingAsync(stop), await client.GetStatusAsync(stop), SystemSecurity.Unknown);
        return lines.ToString().TrimEnd();
    }
}
