using MultiDc.Backup.Stores;

namespace MultiDc.Simulation.Backups;

/// <summary>How one writer reaches the bucket: with delays, errors, lost answers and short pages.</summary>
internal sealed class BucketConnection(BackupWorld world, ModelSystem system, ProcessClock clock, RunRandom random) : IBackupStore
{
    private readonly int pageSize = random.PickOf(7, 1000, 1000);

    public Task PutAsync(string name, byte[] content, CancellationToken cancellationToken) => SendAsync(
        () =>
        {
            world.Digest.Add(DigestTag.Write, (ulong)name.Sum(static letter => letter));
            if (!world.Bucket.Objects.TryGetValue(name, out var before))
            {
                world.Log?.WriteLine($"{world.Events.Now} {system} puts {name}");
                world.Bucket.Put(name, new(content, world.Events.Now, system));
                world.Ledger.NoteStored(name, system);
            }
            else if (world.Faults.LocksObjects)
            {
                throw new BackupStoreException(409, "ObjectLockedByBucketPolicy");
            }
            else
            {
                world.Bucket.Put(name, before with { Content = content });
            }

            return true;
        },
        cancellationToken);

    public Task<byte[]?> GetAsync(string name, CancellationToken cancellationToken) =>
        SendAsync(() => world.Bucket.Objects.GetValueOrDefault(name)?.Content, cancellationToken);

    public Task<StorePage> ListAsync(string folder, string? continuation, CancellationToken cancellationToken) =>
        SendAsync(() => world.Bucket.List(folder, continuation, pageSize), cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => SendAsync(
        () =>
        {
            if (world.Faults.RefusesDeletions)
            {
                throw new BackupStoreException(409, "BlobImmutableDueToPolicy");
            }

            if (world.Bucket.Objects.ContainsKey(name))
            {
                world.Log?.WriteLine($"{world.Events.Now} {system} deletes {name}");
                world.Retention.CheckDeletion(name, system);
                world.Bucket.Remove(name);
                world.Ledger.NoteDeleted(name);
            }

            return true;
        },
        cancellationToken);

    public void Dispose()
    {
        // It keeps nothing open.
    }

    // A request arrives even if its sender has been killed or has given up meanwhile.
    private async Task<T> SendAsync<T>(Func<T> serve, CancellationToken cancellationToken)
    {
        var answered = new TaskCompletionSource<T>();
        var isLate = world.Faults.HasBucketErrors && random.OneIn(60);
        world.Events.After(random.BetweenMilliseconds(1, isLate ? 150_000 : 200), () =>
        {
            var (result, error) = Arrive(serve);
            if (clock.IsKilled)
            {
                return;
            }

            if (error is null)
            {
                answered.SetResult(result!);
            }
            else
            {
                answered.SetException(error);
            }
        });
        return await answered.Task.WaitAsync(cancellationToken);
    }

    private (T? Result, BackupStoreException? Error) Arrive<T>(Func<T> serve)
    {
        if (world.Faults.BucketOutage is { } outage)
        {
            return (default, outage);
        }

        if (world.Faults.HasBucketErrors && random.OneIn(12))
        {
            return (default, new(503, "SlowDown"));
        }

        try
        {
            var result = serve();
            return world.Faults.HasBucketErrors && random.OneIn(12) ? (default, new(0, "ConnectionReset")) : (result, null);
        }
        catch (BackupStoreException refusal)
        {
            return (default, refusal);
        }
    }
}
