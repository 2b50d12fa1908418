using MultiDc.Server.Hosting;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas.Suspicion;

namespace MultiDc.Server.Tests.Suspicion;

/// <summary>Health monitors that ping each other in simulated time. A silo's name begins with the letter of its datacenter.</summary>
internal sealed class MonitoredSilos
{
    private const int TickMs = 50;
    private const int RoundTripMs = 40;

    private readonly List<Silo> silos;
    private readonly PriorityQueue<Action, int> events = new();
    private int nowMs;

    public MonitoredSilos(string names = "a b c", bool avoids = true)
    {
        silos = [.. names.Split(' ').Select(name => new Silo(name, new() { AvoidDegradedSilos = avoids }))];
        Run(15);
    }

    public IReadOnlyList<Silo> All => silos;

    /// <summary>How many more milliseconds a ping from one silo to another takes. Null: it is lost.</summary>
    public Func<string, string, int?> Delay { get; set; } = static (_, _) => 0;

    /// <summary>The silos that have ever had a verdict.</summary>
    public SortedSet<string> Blamed { get; } = [];

    private TimeSpan Now => TimeSpan.FromMilliseconds(nowMs);

    public Silo this[string name] => silos.Single(silo => silo.Name == name);

    public void Run(double seconds)
    {
        for (var endMs = nowMs + (int)(seconds * 1000); nowMs < endMs; nowMs += 10)
        {
            while (events.TryPeek(out _, out var atMs) && atMs <= nowMs)
            {
                events.Dequeue()();
            }

            if (nowMs % TickMs == 0)
            {
                silos.FindAll(static silo => !silo.IsPaused).ForEach(Tick);
            }
        }
    }

    private void Tick(Silo silo)
    {
        silo.HungFor = silo.IsHung ? silo.HungFor + TimeSpan.FromMilliseconds(TickMs) : TimeSpan.Zero;
        var store = new StoreDelay(TimeSpan.FromMilliseconds(silo.FlushMs), silo.HungFor, Idle: TimeSpan.FromSeconds(1));
        var sentAt = Now;
        PeerLink[] links = [.. silos.Where(other => other != silo).Select(static other => new PeerLink(other.Peer, IsConnected: true))];
        var duties = silo.Monitor.Tick(links, store, sentAt, silo.HasBacklog);
        silo.Probes += duties.ProbesStore ? 1 : 0;
        silo.Wakes += duties.WakesReplicas ? 1 : 0;
        if (silo.Verdict is not null)
        {
            Blamed.Add(silo.Name);
        }

        foreach (var peer in duties.Pings)
        {
            silo.Pings++;
            if (this[peer.Name] is { IsPaused: false } other && Delay(silo.Name, peer.Name) is { } extraMs)
            {
                var report = other.ReportsNothing ? null : other.Monitor.Report;
                events.Enqueue(() => silo.Monitor.Answered(peer, sentAt, report, Now), nowMs + RoundTripMs + extraMs);
            }
        }
    }

    internal sealed class Silo(string name, MultiDcOptions options)
    {
        public string Name => name;

        public Peer Peer { get; } = new(new(name[..1]), name, IsGateway: true);

        public HealthMonitor Monitor { get; private set; } = new(new(new(name[..1]), name, 1, options));

        public Degradation? Verdict => Monitor.Report.Verdict;

        public int FlushMs { get; set; } = 2;

        public bool IsHung { get; set; }

        public TimeSpan HungFor { get; set; }

        public bool HasBacklog { get; set; }

        public bool IsPaused { get; set; }

        public bool ReportsNothing { get; set; }

        public int Pings { get; set; }

        public int Probes { get; set; }

        public int Wakes { get; set; }

        public void Restart()
        {
            Monitor = new(new(Peer.Datacenter, name, Monitor.Report.Process + 1, options));
            IsPaused = false;
        }
    }
}
