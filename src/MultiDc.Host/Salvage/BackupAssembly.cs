using System.Globalization;
using MultiDc.Backup;
using MultiDc.Host.Backups;
using MultiDc.Host.Stores;
using MultiDc.Server.StateMachine;

namespace MultiDc.Host.Salvage;

/// <summary>Writes an ordinary backup from the copies that a <see cref="SalvagePlan"/> has chosen.</summary>
internal sealed class BackupAssembly(
    BackupFolder folder, IReadOnlyDictionary<string, SalvageFile> files, ProgressLine progress, CancellationToken cancellationToken)
{
    /// <summary>Stores all parts. The backup is complete when the caller has written the result.</summary>
    /// <exception cref="BackupDamagedException">A file is damaged, or does not fit the ring.</exception>
    public BackupManifest Run(SalvagePlan plan, string clusterId, TimeProvider time)
    {
        var startedAt = time.GetUtcNow();
        var written = plan.Keyspaces.Select(Write).ToArray();
        var now = time.GetUtcNow();
        var stamp = now.ToString("yyyy-MM-dd'T'HH-mm-ss'Z'", CultureInfo.InvariantCulture);
        var id = Enumerable.Range(1, int.MaxValue).Select(number => number == 1 ? stamp : $"{stamp}-{number}")
            .First(candidate => !File.Exists(folder.ManifestOf(candidate)));

        // Logs have no times. So there is no moment of which it is known that the backup has all writes before it.
        KeyspaceBackup[] keyspaces = [.. written.Select(one => one.LastOfRegisters is { } last
            ? RegisterCopy.Describe(one.Plan.Keyspace, last, one.Parts) : Describe(one.Plan, one.Parts, now))];
        return new(id, clusterId, startedAt, DateTimeOffset.UnixEpoch, now, IsExact: false, keyspaces) { Access = plan.Access };
    }

    // Nobody knows when a lease was last renewed, so it gets its whole time to live.
    private static KeyspaceBackup Describe(KeyspacePlan plan, List<BackupPart> parts, DateTimeOffset now) => new(
        plan.Keyspace,
        WatchToken.OfAllShards(plan.Keyspace.Group, plan.Shards.Select(shard =>
            new Revision(Math.Max(shard.Copy?.Replica.LastIndex ?? 0, plan.Keyspace.Ancestors.IsEmpty ? 0 : plan.Keyspace.FirstIndex)))),
        parts.Sum(static part => (long)part.Keys),
        parts.SelectMany(static part => part.Leases).Distinct().ToDictionary(
            static lease => lease,
            lease => now + TimeSpan.FromMilliseconds(plan.Shards[lease.Shard].Copy!.Replica.Leases.GetValueOrDefault(lease.Lease))),
        parts);

    private (KeyspacePlan Plan, List<BackupPart> Parts, Revision? LastOfRegisters) Write(KeyspacePlan plan)
    {
        var (parts, keys) = (new List<BackupPart>(), 0L);
        using var writer = new PartWriter(folder, plan.Keyspace, parts.Add);
        var registers = plan.Keyspace.HasRegisters ? new SalvagedRegisters(plan.Keyspace.FirstIndex) : null;
        foreach (var entry in registers?.Read(Merge(plan)) ?? Merge(plan))
        {
            writer.Add(entry);
            keys++;
            progress.Show(() => $"{plan.Keyspace.Name}: {keys} keys");
        }

        writer.Finish();
        return (plan, parts, registers?.LastRevision);
    }

    private IEnumerable<BackupEntry> Merge(KeyspacePlan plan)
    {
        var heads = new PriorityQueue<IEnumerator<BackupEntry>, ReadOnlyMemory<byte>>(OverlaidState.KeyOrder);
        foreach (var shard in plan.Shards.Where(static shard => shard.Copy is not null))
        {
            var copy = shard.Copy!;
            var changed = shard.Committed.SelectMany(static intent => intent.Keys).Select(static key => new ReadOnlyMemory<byte>(key))
                .ToHashSet(ByteMemoryComparer.Instance);
            Advance(EntriesOf(plan, shard, copy.Replica.Keys).Where(entry => !changed.Contains(entry.Key)).GetEnumerator());
            foreach (var intent in shard.Committed)
            {
                Advance(EntriesOf(plan, shard, intent.Entries).GetEnumerator());
            }
        }

        while (heads.TryDequeue(out var shard, out _))
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return shard.Current;
            Advance(shard);
        }

        void Advance(IEnumerator<BackupEntry> shard)
        {
            if (shard.MoveNext())
            {
                heads.Enqueue(shard, shard.Current.Key);
            }
        }
    }

    // The copy may be of the shard's parent, which also has the keys of other children.
    private IEnumerable<BackupEntry> EntriesOf(KeyspacePlan plan, ShardPlan shard, SalvagedKeys keys)
    {
        var copy = shard.Copy!;
        var isParent = plan.Keyspace.DescendsFrom(copy.Address.Shard.Keyspace);
        return files[copy.File].Read(copy.Replica with { Keys = keys }).Where(entry =>
            plan.Keyspace.ShardOf(entry.Key.Span).Number == (isParent ? shard.Shard : copy.Address.Shard).Number || (isParent ? false
            : throw new BackupDamagedException($"{copy.Address} in {copy.File} has keys of other shards: it belongs to another system")));
    }
}
