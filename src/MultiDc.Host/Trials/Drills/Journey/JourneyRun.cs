using System.Diagnostics;
using System.Text.Json.Nodes;
using MultiDc.Linearizability;
using MultiDc.Trials.Drills.Watching;
using MultiDc.Trials.Histories;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>
/// The journey: one silo, three silos, three datacenters, five, and three again. The code has the same order. Every step is a command of
/// <c>docs/operate/grow.md</c>. Clients in <c>east</c> know only <c>east</c>, and never learn more.
/// </summary>
internal sealed class JourneyRun(JourneyOptions options, string folder, Action<string> say, TimeProvider time, CancellationToken stop)
    : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(4);

    private readonly JourneySystem system = new(folder, time, ["east", "east", "east", "west", "north", "south", "centre"]);
    private readonly long startedAt = time.GetTimestamp();
    private readonly List<DrillProcess> parts = [];
    private readonly List<JourneyStage> stages = [];

    public async Task<JourneyReport> PlayAsync()
    {
        system.Configure(static datacenter => datacenter switch
        {
            "east" => ["east"],
            "west" or "north" => ["east", "west", "north"],
            _ => ["east", "west", "north", "south", "centre"],
        });

        system.Start("east", 1);
        await DoAsync("put greeting hello");
        Tell("one silo");
        await StartClientsAsync("east");
        await RestAsync();

        await StageAsync("three silos", async () =>
        {
            system.Start("east", 2);
            system.Start("east", 3);
            await DoAsync("balance on east");
            await AlterAsync("east=3");
        });

        await StageAsync("three datacenters", async () =>
        {
            await AddAsync("west", "north");
            await AlterAsync("east=1,west=1,north=1");
        });
        await StartClientsAsync("west");

        await StageAsync("five datacenters", async () =>
        {
            await AddAsync("south", "centre");
            await AlterAsync("south=1,centre=1");
        });

        await StageAsync("three datacenters again", async () =>
        {
            await AlterAsync("south=0,centre=0");
            string[] left = ["south", "centre"];
            foreach (var datacenter in left)
            {
                await DoAsync($"datacenter remove {datacenter}");
                await system.StopAsync(datacenter, 1);
            }
        });
        return await JudgeAsync();
    }

    public void Dispose()
    {
        parts.ForEach(static part => part.Dispose());
        system.Dispose();
    }

    /// <summary>True if the JSON of <c>keyspace show</c> has these replicas, as in east=1,west=0, and they change no more.</summary>
    public static bool HasReplicas(string said, string replicas)
    {
        // While replicas change, a second line says what they wait for.
        if (said.Trim().Split('\n') is not [var line])
        {
            return false;
        }

        // Right after the command, a silo may still show those of before.
        var keyspace = JsonNode.Parse(line)!;
        var counts = keyspace["datacenters"]!.AsArray().Index()
            .ToDictionary(static at => (string)at.Item!, at => (int?)keyspace["replicas"]?[at.Index] ?? 1);
        return replicas.Split(',').Select(static one => one.Split('=')).All(one => counts.GetValueOrDefault(one[0]) == int.Parse(one[1]));
    }

    private long Now => time.NanosecondsSince(startedAt);

    private string HistoryOf(int part) => Path.Combine(folder, $"history-{part}.ndjson");

    private async Task StageAsync(string what, Func<Task> change)
    {
        var beganAt = Now;
        await change();
        stages.Add(new(what, beganAt, Now));
        Tell(what);
        await RestAsync();
    }

    private async Task AddAsync(params string[] datacenters)
    {
        foreach (var datacenter in datacenters)
        {
            system.Start(datacenter, 1);
        }

        foreach (var datacenter in datacenters)
        {
            await DoAsync($"datacenter add {datacenter} --gateway {system.GatewayOf(datacenter)}");
        }
    }

    private async Task AlterAsync(string replicas)
    {
        await DoAsync($"keyspace alter --all --replicas {replicas}");
        string[] altered = [DrillWorkload.Keyspace, "multidc.ring"];
        foreach (var keyspace in altered)
        {
            await system.RepeatAsync(
                "east", $"keyspace show {keyspace} --json",
                (exitCode, said) => exitCode == 0 && HasReplicas(said, replicas), Patience, stop);
        }
    }

    private Task DoAsync(string command) => system.RepeatAsync("east", command, null, Patience, stop);

    private Task RestAsync() => Task.Delay(options.Rest, time, stop);

    private void Tell(string what) => say($"{time.GetElapsedTime(startedAt).TotalSeconds,6:0.0} s  {what}");

    private async Task StartClientsAsync(string datacenter)
    {
        var number = parts.Count;
        var settings = new LoadSettings(number, options.Workers, options.Seed, HistoryOf(number), JourneyPart.Shards);
        var command = DrillPartCommand.Of(JourneyPart.Name, system.ClientConfigurationOf(datacenter), datacenter, startedAt, settings);
        var part = DrillProcess.StartHere($"the clients in {datacenter}", [.. ThisProgram.Command, .. command]);
        parts.Add(part);
        await part.OrderAsync(new WorkOrder(), stop);
    }

    private async Task<JourneyReport> JudgeAsync()
    {
        await OrderAllAsync(new RestOrder());
        await parts[0].OrderAsync(new MarkEndOrder(JourneyPart.Shards), stop);
        Tell("all quiet; reading every key once more");
        var readFrom = Now;
        await parts[0].OrderAsync(new ReadAllOrder(), stop);
        await OrderAllAsync(new WriteHistoryOrder());
        return new()
        {
            Stages = stages,
            History = [.. parts.SelectMany((_, i) => HistoryFile.Read(HistoryOf(i)))],
            ReadFrom = readFrom,
            Notes = await Task.WhenAll(parts.Select(part => part.AskAsync(new JourneyNotesOrder(), stop))),
        };
    }

    private Task OrderAllAsync(Order order) => Task.WhenAll(parts.Select(part => part.OrderAsync(order, stop)));
}
