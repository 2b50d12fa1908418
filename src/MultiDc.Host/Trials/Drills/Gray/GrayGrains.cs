using MultiDc.Trials.Drills.Applications;
using MultiDc.Trials.Drills.GlobalGrains;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>An application with a cluster in each datacenter. Each cluster calls the counters of all clusters at a fixed rate.</summary>
internal sealed class GrayGrains(string program, DrillStage stage) : IDisposable
{
    // The event "This silo has lost its lease in MultiDc".
    private const string LostLeaseEvent = "[6353]";

    private readonly ApplicationClusters clusters = new(new(program, "global", "idle", "successes", "successes"), stage);
    private int set;
    private string? killed;

    public Task StartAsync() => clusters.StartAllAsync();

    /// <summary>Starts calls to a new set of counters that run at their homes, wherever the previous fault has left the old ones.</summary>
    public async Task StartCallsAsync()
    {
        if (killed is not null)
        {
            await clusters.StartAsync(killed);
            killed = null;
        }

        await stage.UntilAsync("the grains did not activate in their home clusters", async () =>
        {
            set++;
            var answers = await Task.WhenAll(clusters.Names.Select(name => clusters[name].SendAsync($"settle {set} {name}", stage.Stop)));
            return answers.All(bool.Parse);
        });
        await clusters.SendAllAsync($"pace {set} {string.Join(' ', clusters.Names)}");
        await clusters.UntilGrownAsync("successes", 3);
    }

    public Task StopCallsAsync() => clusters.SendAllAsync("rest");

    public void Kill(string name)
    {
        clusters.Kill(name);
        killed = name;
    }

    public int CountLostLeases(string? except) => FilesOf(except)
        .Sum(static file => File.ReadLines($"{file}.log").Count(static line => line.Contains(LostLeaseEvent, StringComparison.Ordinal)));

    public GrainFigures Measure(GrayWindow window, string? victim, int lostLeases)
    {
        GrayCall[] calls = [.. FilesOf(victim).SelectMany(ReadCalls)];
        var local = window.Measure(calls.Where(call => HasHome(call, call.Caller)));
        if (victim is null)
        {
            return new(local, lostLeases);
        }

        GrayCall[] sick = [.. calls.Where(call => HasHome(call, victim))];
        return new(local, lostLeases, window.Measure(sick), window.OutageOf(sick.GroupBy(static call => (call.Caller, call.Kind))));
    }

    /// <summary>The counters answer from memory, so a second activation makes their history non-linearizable.</summary>
    public IReadOnlyList<string> FindProblems() => [.. GrainHistory.Read(clusters.EventFiles).FindProblems()];

    public void Dispose() => clusters.Dispose();

    private static string ClusterOf(string file) => Path.GetFileName(file).Split('-')[0];

    private bool HasHome(GrayCall call, string home) => call.Kind.StartsWith($"{home}/{set}-", StringComparison.Ordinal);

    private IEnumerable<string> FilesOf(string? except) => clusters.EventFiles.Where(file => ClusterOf(file) != except);

    // The grain's key serves as the kind of the call. The file does not record when a call failed.
    private IEnumerable<GrayCall> ReadCalls(string file) => GrainHistory.Read([file]).Calls.Select(call => new GrayCall(
        call.Key, ClusterOf(file), SecondsOf(call.Start), SecondsOf(call.End ?? call.Start), call.End is null ? $"see {file}.log" : null));

    private double SecondsOf(long timestamp) => stage.Time.GetElapsedTime(stage.StartedAt, timestamp).TotalSeconds;
}
