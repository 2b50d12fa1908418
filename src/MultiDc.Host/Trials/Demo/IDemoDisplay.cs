using HdrHistogram;
using MultiDc.Trials.Drills;
using MultiDc.Trials.Launching;
using Spectre.Console;

namespace MultiDc.Trials.Demo;

/// <summary>Shows the progress of the demo.</summary>
internal interface IDemoDisplay : IDisposable
{
    /// <summary>Reports an event.</summary>
    void Say(string line);

    /// <summary>Shows the current state. Called about once a second.</summary>
    void Show(ReplicaView view, IReadOnlyList<SiloProcess> datacenters, double operationsPerSecond, HistogramBase latencies);
}

/// <summary>Prints one line for each event, and one every few seconds. For files, pipes and logs.</summary>
internal sealed class PlainDisplay(TextWriter output, TimeProvider time) : IDemoDisplay
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);
    private readonly long startedAt = time.GetTimestamp();
    private TimeSpan nextAt;

    private TimeSpan Elapsed => time.GetElapsedTime(startedAt);

    public void Say(string line) => output.WriteLine($"{Elapsed.TotalSeconds,6:0.0} s  {line}");

    public void Show(ReplicaView view, IReadOnlyList<SiloProcess> datacenters, double operationsPerSecond, HistogramBase latencies)
    {
        if (Elapsed >= nextAt)
        {
            nextAt = Elapsed + Period;
            var places = datacenters.Select(d =>
                d.IsRunning ? $"{d.Name} leads {view.LedBy(d.Name).Length} lag {view.LagOf(d.Name)}" : $"{d.Name} dead");
            Say($"{string.Join(" | ", places)} | {operationsPerSecond:0} ops/s, p50 {Milliseconds(latencies, 50)}, p99 {Milliseconds(latencies, 99)}");
        }
    }

    public void Dispose()
    {
    }

    internal static string Milliseconds(HistogramBase latencies, double percentile) =>
        latencies.TotalCount == 0 ? "-" : $"{latencies.GetValueAtPercentile(percentile) / 1000.0:0.0} ms";
}

/// <summary>Shows a table that is updated in place, with the last events below it.</summary>
internal sealed class LiveDisplay : IDemoDisplay
{
    private const int EventsShown = 12;
    private readonly Lock gate = new();
    private readonly TimeProvider time;
    private readonly long startedAt;
    private readonly Queue<string> events = new();
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task drawing;
    private Table? table;
    private LiveDisplayContext? context;

    public LiveDisplay(IAnsiConsole console, TimeProvider time)
    {
        this.time = time;
        startedAt = time.GetTimestamp();
        drawing = console.Live(new Text("")).StartAsync(live =>
        {
            lock (gate)
            {
                context = live;
                Draw();
            }

            return ended.Task;
        });
    }

    public void Say(string line)
    {
        lock (gate)
        {
            events.Enqueue($"{time.GetElapsedTime(startedAt).TotalSeconds,6:0.0} s  {line}");
            while (events.Count > EventsShown)
            {
                events.Dequeue();
            }

            Draw();
        }
    }

    public void Show(ReplicaView view, IReadOnlyList<SiloProcess> datacenters, double operationsPerSecond, HistogramBase latencies)
    {
        var drawn = new Table().Border(TableBorder.Rounded).AddColumns("datacenter", "state", "leads shards", "term", "lag", "cpu");
        foreach (var datacenter in datacenters)
        {
            var (name, led) = (datacenter.Name, view.LedBy(datacenter.Name));
            drawn.AddRow(
                name,
                !datacenter.IsRunning ? "[red]dead[/]" : view.InState(name, "running").Length == view.Shards ? "[green]up[/]" : "[yellow]starting[/]",
                led.Length == 0 ? "-" : string.Join(' ', led),
                view.TermOf(name).ToString(),
                view.LagOf(name).ToString(),
                $"{datacenter.ProcessorTime.TotalSeconds:0.0} s");
        }

        drawn.Caption($"{operationsPerSecond:0} ops/s   p50 {PlainDisplay.Milliseconds(latencies, 50)}   p99 {PlainDisplay.Milliseconds(latencies, 99)}");
        lock (gate)
        {
            table = drawn;
            Draw();
        }
    }

    public void Dispose()
    {
        ended.TrySetResult();
        drawing.GetAwaiter().GetResult();
    }

    private void Draw()
    {
        var lines = new Text(string.Join('\n', events));
        context?.UpdateTarget(table is null ? lines : new Rows(table, lines));
    }
}
