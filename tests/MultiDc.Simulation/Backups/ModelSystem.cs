using MultiDc.Ring;

namespace MultiDc.Simulation.Backups;

/// <summary>A system whose backups are written: its keyspaces, and the record that its ring keeps for the backup writer.</summary>
internal sealed class ModelSystem(BackupWorld world, string name, string clusterId)
{
    private readonly List<ModelKeyspace> all = [];
    private readonly Dictionary<string, TimeSpan> liveSince = [];
    private TaskCompletionSource changed = new();

    public string Name => name;

    public string ClusterId => clusterId;

    public List<ModelKeyspace> Live { get; } = [];

    public List<ModelKeyspace> Dropped { get; } = [];

    public ulong RingVersion { get; private set; }

    public string? IdentityRecord { get; set; }

    public TimeSpan UnavailableUntil { get; set; }

    public bool IsAvailable => world.Events.Now >= UnavailableUntil;

    /// <summary>The system whose disks were copied to start this one. Null for an original.</summary>
    public ModelSystem? Original { get; private init; }

    public TimeSpan CreatedAt { get; } = world.Events.Now;

    /// <summary>Completes at the next change.</summary>
    public Task Changed => changed.Task;

    public ModelKeyspace? Find(string keyspace) => Live.Find(one => one.Descriptor.Name == keyspace);

    /// <summary>Also finds shards that were split or dropped.</summary>
    public ModelKeyspace? FindGroup(string group) => all.Find(one => one.Descriptor.Group == group);

    /// <summary>When the keyspace was created, or was last restored after a drop.</summary>
    public TimeSpan LiveSince(ModelKeyspace keyspace) => liveSince[keyspace.Descriptor.Origin];

    public void Create(string keyspace, int shardCount)
    {
        var descriptor = new KeyspaceDescriptor(keyspace, shardCount, [new("dc1")])
        {
            Incarnation = (ulong)all.Count, FirstIndex = world.NextFirstIndex(),
        };
        liveSince[descriptor.Origin] = world.Events.Now;
        Add(new(descriptor, world.Events.Now, []));
    }

    public void Split(ModelKeyspace parent)
    {
        var before = parent.Descriptor;
        var descriptor = before with
        {
            ShardCount = 2 * before.ShardCount, Incarnation = (ulong)all.Count, FirstIndex = world.NextFirstIndex(),
            Ancestors = before.Ancestors.Add(new(before.Incarnation, before.FirstIndex)),
        };
        Live.Remove(parent);
        Add(new(descriptor, world.Events.Now, parent.Keys.Values));
    }

    public void Drop(ModelKeyspace keyspace)
    {
        Live.Remove(keyspace);
        Dropped.Add(keyspace);
        RingVersion++;
        NoteChange();
    }

    /// <summary>As <c>multidc keyspace restore</c> does.</summary>
    public void Undrop(ModelKeyspace keyspace)
    {
        Dropped.Remove(keyspace);
        keyspace.ForgetHistory();
        liveSince[keyspace.Descriptor.Origin] = world.Events.Now;
        Live.Add(keyspace);
        RingVersion++;
        NoteChange();
    }

    public ModelSystem CopyDisks(string copyName)
    {
        var copy = new ModelSystem(world, copyName, clusterId)
        {
            IdentityRecord = IdentityRecord, RingVersion = RingVersion, Original = this,
        };
        foreach (var keyspace in all)
        {
            copy.all.Add(keyspace.Copy());
            copy.liveSince[keyspace.Descriptor.Origin] = world.Events.Now;
            if (Live.Contains(keyspace))
            {
                copy.Live.Add(copy.all[^1]);
            }
        }

        return copy;
    }

    public void NoteChange()
    {
        var waited = changed;
        changed = new();
        waited.SetResult();
    }

    public override string ToString() => name;

    private void Add(ModelKeyspace keyspace)
    {
        all.Add(keyspace);
        Live.Add(keyspace);
        RingVersion++;
        NoteChange();
    }
}
