using MultiDc.Grains;

namespace MultiDc.Simulation.Backups;

/// <summary>The writes of one system's applications. Values name their system, so that no two systems ever hold the same data.</summary>
internal sealed class Workload(BackupWorld world, ModelSystem system, RunRandom random)
{
    private const int Keys = 20;

    // Large values are slices of this, so that the model needs no memory for them.
    private static readonly byte[] Filler = [.. Enumerable.Range(0, 2 * KeyLimits.MaxValueBytes).Select(static at => (byte)(at / 4099))];

    private int largeValuesLeft = world.Plan.Sizes == WriteSizes.Small ? 0 : 3;

    public void Start() => world.Events.After(random.Around(world.Plan.PointEvery / 3), () =>
    {
        if (!world.Faults.AreOver)
        {
            Write();

            // Quiet keyspaces get their restore points by other rules.
            world.Events.After(random.OneIn(60) ? random.Between(default, TimeSpan.FromMinutes(25)) : default, Start);
        }
    });

    /// <summary>Changes more bytes in one revision than an object holds, as a batch of appends can.</summary>
    public void WriteOversizedBatch()
    {
        var keyspace = system.Find(BackupWorld.LeadKeyspace)!;
        var count = random.OneIn(8) ? BatchOperation.MaxOperations : random.Next(33, 40);
        var keys = Enumerable.Range(0, count).Select(static number => $"{{large}}/{number}").ToArray();
        keyspace.Commit(keyspace.ShardOf(keys[0]), world.Events.Now, keys.Select(key => (key, LargeValue(KeyLimits.MaxValueBytes))));
        world.Note("OversizedBatch", count);
        system.NoteChange();
    }

    private void Write()
    {
        if (!system.IsAvailable)
        {
            return;
        }

        var keyspace = random.Pick(system.Live);
        var first = NextKey();
        var shard = keyspace.ShardOf(first);
        var others = Enumerable.Range(0, random.PickOf(0, 0, 3, 10)).Select(_ => NextKey()).Where(key => keyspace.ShardOf(key) == shard);
        var keys = random.OneIn(10) ? [] : others.Prepend(first).ToArray();
        keyspace.Commit(shard, world.Events.Now, [.. keys.Select(key => (key, NextValue()))]);
        world.Log?.WriteLine($"{world.Events.Now} {system} commits {keys.Length} keys: {keyspace.Position}");
        system.NoteChange();
    }

    private string NextKey() => random.Next(Keys) switch
    {
        0 => "k",
        1 => new('z', KeyLimits.MaxKeyBytes),
        var number => $"key/{number}",
    };

    private ReadOnlyMemory<byte>? NextValue()
    {
        if (random.OneIn(5))
        {
            return null;
        }

        if (largeValuesLeft > 0 && random.OneIn(15))
        {
            largeValuesLeft--;
            world.Counts.Hit("LargeValue");
            return LargeValue(random.OneIn(2) ? KeyLimits.MaxValueBytes : random.Next(KeyLimits.MaxValueBytes));
        }

        return random.OneIn(15) ? [] : System.Text.Encoding.ASCII.GetBytes($"{system} {random.NextUInt64()}");
    }

    private ReadOnlyMemory<byte>? LargeValue(int bytes) => Filler.AsMemory(random.Next(KeyLimits.MaxValueBytes), bytes);
}
