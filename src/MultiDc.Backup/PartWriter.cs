using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>Stores a stream of entries as parts in a folder, several at once.</summary>
/// <param name="folder">Where parts are stored.</param>
/// <param name="keyspace">The keyspace of the entries.</param>
/// <param name="onPart">Is told every stored part, in key order, on the caller's thread.</param>
internal sealed class PartWriter(BackupFolder folder, KeyspaceDescriptor keyspace, Action<BackupPart> onPart) : IDisposable
{
    public const int PartsAtOnce = 8;

    private readonly PartCutter cutter = new(keyspace);
    private readonly Queue<(BackupPart Part, Task Stored)> pending = [];

    public bool IsBetweenParts => cutter.IsBetweenParts;

    public void Add(in BackupEntry entry) => Store(cutter.Add(entry), PartsAtOnce - 1);

    /// <summary>Adds a part that the folder has.</summary>
    public void Keep(BackupPart part) => pending.Enqueue((part, Task.CompletedTask));

    /// <summary>Ends the part that is being written, if there is one, and waits until all are stored.</summary>
    public void Finish() => Store(cutter.Finish(), 0);

    /// <summary>After a failure: nothing writes to the folder any more, and the parts before the first failed one are told.</summary>
    public void Dispose()
    {
        Task.WhenAll(pending.Select(static one => one.Stored)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter()
            .GetResult();
        while (pending.TryPeek(out var first) && first.Stored.IsCompletedSuccessfully)
        {
            onPart(pending.Dequeue().Part);
        }
    }

    private void Store((BackupPart Part, byte[] Content)? ended, int maxPending)
    {
        if (ended is var (part, content))
        {
            pending.Enqueue((part, folder.StoreAsync(part, content)));
        }

        while (pending.TryPeek(out var first) && (pending.Count > maxPending || first.Stored.IsCompleted))
        {
            first.Stored.GetAwaiter().GetResult();
            onPart(first.Part);
            pending.Dequeue();
        }
    }
}
