using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Deadlines;

/// <summary>One store, and the silos and grains of an application. It also stands in for Orleans and the relay.</summary>
internal sealed class DeadlineWorld : ModelWorld
{
    public const string Type = "order";

    public static readonly string[] Clusters = ["east", "north", "west"];
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly TimeSpan latency;
    private readonly Dictionary<string, SiloReport> reports = [];
    private readonly Dictionary<GrainId, ModelOrder> owners = [];
    private ulong settingsRevision;

    public DeadlineWorld(ulong seed, TextWriter? log)
        : base(seed, log)
    {
        latency = TimeSpan.FromMilliseconds(Random.PickOf(5, 40, 100));
        ReplicaLag = TimeSpan.FromMilliseconds(Random.PickOf(0, 100, 3_000, 20_000));
        Capacity = Random.OneIn(2) ? new(Slots: 4) : new(Current: 24, Backlog: 4, Slots: 4);
        Keyspace = new("default", Random.PickOf(1, 2, 4), default);
        Ledger = new(this);
        Store.Changed += OnChanged;
    }

    public override TimeSpan ReplicaLag { get; }

    public DeadlineCapacity Capacity { get; }

    /// <summary>A split replaces it.</summary>
    public KeyspaceDescriptor Keyspace { get; set; }

    public DeadlineLedger Ledger { get; }

    /// <summary>The silos that have not been killed.</summary>
    public List<DeadlineSilo> Silos { get; } = [];

    /// <summary>The silos whose leases the store still has.</summary>
    public List<DeadlineSilo> Leased { get; } = [];

    public List<string> Drained { get; } = [];

    /// <summary>The clusters whose replicas have stopped at some time, and never catch up.</summary>
    public Dictionary<string, TimeSpan> StuckReplicas { get; } = [];

    /// <summary>All marks that were ever stored.</summary>
    public SortedList<string, StoredMark> Marks { get; } = new(StringComparer.Ordinal);

    /// <summary>Counts the requests that leave a datacenter, and the marks that scans return.</summary>
    public int Work { get; set; }

    public ApplicationView View { get; private set; } = ApplicationView.Empty;

    public override TimeSpan NextLatency() => Random.Between(latency / 10, latency);

    public Guid NewId() => new(Random.Next(int.MaxValue), 0, 0, BitConverter.GetBytes((long)NextNumber()));

    public ModelOrder? OwnerOf(GrainId grain) => owners.GetValueOrDefault(grain) is { HasClaim: true } owner ? owner : null;

    /// <summary>Call it after a change of the leases or the drained clusters.</summary>
    public void Publish()
    {
        foreach (var silo in Leased)
        {
            var classes = new SiloClasses([Type], [], [], new Dictionary<string, ushort>()) { Deadlines = [Type] };
            reports.TryAdd(silo.Record.Id, new(0, 0, null) { Classes = classes });
        }

        var settings = GlobalSettings.Default with { Drained = [.. Drained] };
        View = new(settings, ++settingsRevision, [.. Leased.Select(static silo => silo.Record)], reports.ToDictionary());
    }

    public void Drain(string cluster)
    {
        Drained.Add(cluster);
        Publish();
        owners.Values.Where(owner => owner.Silo.Cluster == cluster).ToList().ForEach(static owner => owner.Deactivate());
    }

    /// <summary>As the relay does, it waits for an owner, and sends the call at most once.</summary>
    public async Task<T> CallAsync<T>(DeadlineSilo caller, GrainId grain, Func<ModelOrder, Task<T>> call)
    {
        Work++;
        var limit = Now + CallTimeout;
        ModelOrder? owner;
        while ((owner = Place(caller, grain)) is null)
        {
            if (Now > limit)
            {
                throw new TimeoutException("the grain has no owner");
            }

            await caller.Clock.SleepAsync(50, 250);
        }

        var answer = new TaskCompletionSource<Task<T>>();
        Send(caller, owner.Silo, () => Watch(ServeAsync()));
        while (!answer.Task.IsCompleted && Now < limit && owner.Silo.HasLeaseInStore)
        {
            await Task.WhenAny(answer.Task, Task.Delay(TimeSpan.FromSeconds(1), caller.Clock));
        }

        return answer.Task.IsCompleted ? await await answer.Task : throw new TimeoutException("the outcome is unknown");

        async Task ServeAsync()
        {
            var result = owner.ServeAsync(call);
            await result.FailureAsync();
            Send(owner.Silo, caller, () => answer.SetResult(result));
        }
    }

    private static void Send(DeadlineSilo from, DeadlineSilo to, Action arrive)
    {
        if (from == to)
        {
            to.Clock.Post(TimeSpan.Zero, arrive);
        }
        else if (from.Network.NextDelay() is { } first && to.Network.NextDelay() is { } second)
        {
            to.Clock.Post(first > second ? first : second, arrive);
        }
    }

    private ModelOrder? Place(DeadlineSilo caller, GrainId grain)
    {
        if (caller.Lease is null)
        {
            return null;
        }

        if (OwnerOf(grain) is { } owner)
        {
            return owner.TakesCalls && !owner.Silo.Clock.IsKilled ? owner : null;
        }

        var open = Silos.FindAll(silo => silo.Lease is not null && !Drained.Contains(silo.Cluster));
        return open is [] ? null : owners[grain] = new(this, open.Contains(caller) ? caller : Random.Pick(open), grain);
    }

    private void OnChanged(WatchEvent change)
    {
        var key = System.Text.Encoding.UTF8.GetString(change.Key.Span);
        if (!key.StartsWith(GrainWorld.Keys.AllDue, StringComparison.Ordinal))
        {
            return;
        }

        if (change.Entry is { } entry)
        {
            Marks[StoredValue.KeyOf(entry)] = new(entry, Now, TimeSpan.MaxValue);
        }
        else
        {
            Marks[key] = Marks[key] with { DeletedAt = Now };
        }
    }
}

internal sealed record StoredMark(KeyValueEntry Entry, TimeSpan WrittenAt, TimeSpan DeletedAt);
