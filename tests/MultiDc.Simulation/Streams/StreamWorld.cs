using MultiDc.Client;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Streams;

/// <summary>One store, and the silos, clients, streams and consumers of an application.</summary>
internal sealed class StreamWorld : ModelWorld
{
    public const string Provider = "events";

    public static readonly StreamKeys Keys = new(GrainWorld.Keys);

    public StreamWorld(ulong seed, TextWriter? log, StreamRunPlan? plan = null)
        : base(seed, log)
    {
        Plan = plan ?? new(seed, Random.Branch(1));
        Orleans = new(this);
        Streams = [.. Enumerable.Range(0, Plan.Streams).Select(number => new StreamLedger(this, number))];
        for (var i = 1; i < Streams.Length; i++)
        {
            Streams[i - 1].AddSubscription(GrainId.Create("forwarder", $"{i}"), cluster: null).ForwardsTo = Streams[i];
        }

        if (plan is not null || Random.OneIn(2))
        {
            Streams[^1].AddSubscription(GrainId.Create("reader", "implicit"), cluster: null);
        }
    }

    public StreamRunPlan Plan { get; }

    public ModelOrleans Orleans { get; }

    public StreamLedger[] Streams { get; }

    /// <summary>The silos and clients that have not been killed.</summary>
    public List<StreamProcess> Processes { get; } = [];

    public IEnumerable<SubscriptionLedger> Subscriptions => Streams.SelectMany(static stream => stream.Subscriptions);

    /// <summary>True once no new fault begins.</summary>
    public bool IsHealing { get; set; }

    public override TimeSpan ReplicaLag => Plan.ReplicaLag;

    /// <summary>With a fixed latency, all processes are in one datacenter.</summary>
    public override TimeSpan NextLatency() => FixedLatency is null ? Random.Between(Plan.Latency / 10, Plan.Latency) : TimeSpan.Zero;

    public Guid NewId() => new(Random.Next(int.MaxValue), 0, 0, BitConverter.GetBytes((long)NextNumber()));

    public StreamLedger StreamOf(StreamName name) => Streams.First(stream => stream.Name == name);

    public T? PickOrNull<T>(IEnumerable<T> among)
        where T : class => among.ToArray() is [_, ..] all ? Random.Pick(all) : null;

    public KeyValueEntry[] Scan(string prefix) => Store.Scan(KeyInterval.OfPrefix(prefix));

    /// <summary>Starts three silos and a client.</summary>
    public void StartApplication()
    {
        for (var i = 0; i < 4; i++)
        {
            new StreamProcess(this, isSilo: i < 3).Start();
        }
    }
}
