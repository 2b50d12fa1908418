using System.CommandLine;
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
using MultiDc.Trials.Drills.Journey;
using MultiDc.Trials.Drills.Overload;
using MultiDc.Trials.Drills.Retrying;
using MultiDc.Trials.Drills.Soak;
using MultiDc.Trials.Drills.Splitting;
using MultiDc.Trials.Drills.Watching;

namespace MultiDc.Trials.Drills;

/// <summary>The task of a drill's process that uses a client of MultiDc.</summary>
internal interface IDrillPart : IAsyncDisposable
{
    /// <summary>Carries out an order. Returns null if it does not know the order.</summary>
    /// <param name="order">The words of the order.</param>
    /// <param name="stop">Cancels the order.</param>
    Task<string?> ObeyAsync(string[] order, CancellationToken stop);
}

/// <summary>What a part of a drill needs.</summary>
/// <param name="Client">The client of MultiDc.</param>
/// <param name="Links">Its connections to the datacenters.</param>
/// <param name="Datacenter">The datacenter of the process.</param>
/// <param name="StartedAt">The timestamp of the drill's start. All processes of a machine share this clock.</param>
/// <param name="Arguments">Further arguments of the part.</param>
internal sealed record DrillSurroundings(IMultiDcClient Client, IDatacenterLinks Links, string Datacenter, long StartedAt, IReadOnlyList<string> Arguments)
{
    /// <summary>The prefix of the drill's keys, which is different in each drill.</summary>
    public string Prefix => PrefixOf(StartedAt);

    /// <summary>The same, for other code than parts.</summary>
    public static string PrefixOf(long startedAt) => $"drill-{startedAt:x}";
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
        [BankPart.Name] = static surroundings => new BankPart(surroundings),
        [SplitPart.Name] = static surroundings => new SplitPart(surroundings),
        [SoakPart.Name] = static surroundings => new SoakPart(surroundings),
    };

    public static Command Create()
    {
        var part = new Argument<string>("part");
        var configuration = new Argument<FileInfo>("configuration");
        var datacenter = new Argument<string>("datacenter");
        var startedAt = new Argument<long>("started-at");
        var arguments = new Argument<string[]>("arguments") { Arity = ArgumentArity.ZeroOrMore };
        part.AcceptOnlyFromAmong([.. Parts.Keys]);
        var command = new Command(Name, "A client's process in a drill (started by the drill itself).") { part, configuration, datacenter, startedAt, arguments };
        command.Hidden = true;
        command.SetAction((result, stop) => RunAsync(
            Parts[result.GetRequiredValue(part)],
            result.GetRequiredValue(configuration).FullName,
            result.GetRequiredValue(datacenter),
            result.GetValue(startedAt),
            result.GetValue(arguments) ?? [],
            stop));
        return command;
    }

    private static async Task<int> RunAsync(
        Func<DrillSurroundings, IDrillPart> create, string configuration, string datacenter, long startedAt, string[] arguments, CancellationToken stop)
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
        await using var part = create(new(client, provider.GetRequiredService<ClientLinks>().Links, datacenter, startedAt, arguments));
        await DrillProcess.FollowOrdersAsync(async order => order is ["status"] ? await StatusAsync(client, stop) : await part.ObeyAsync(order, stop), stop);
        return (int)ExitCode.Done;
    }

    // Joins the lines of "multidc status --json" by tabs, which JSON never contains.
    private static async Task<string> StatusAsync(IMultiDcClient client, CancellationToken stop)
    {
        using var lines = new StringWriter();
        new JsonResultWriter(lines).Status(await client.GetRingAsync(stop), await client.GetStatusAsync(stop), SystemSecurity.Unknown);
        return lines.ToString().TrimEnd().ReplaceLineEndings("\t");
    }
}
