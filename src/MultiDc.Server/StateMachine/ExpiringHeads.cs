using MultiDc.Storage;

namespace MultiDc.Server.StateMachine;

/// <summary>
/// The heads of the entries that expire next, read before the state machine needs them. The store's cache would not do: the values may be
/// larger than it, and a database is a round trip away. A head is forgotten when the store has a newer row.
/// </summary>
internal sealed class ExpiringHeads
{
    private readonly Lock gate = new();
    private Dictionary<ReadOnlyMemory<byte>, Task<EntryHead?>>? heads;

    public Task ReadAsync(IReplicaState state, ReadOnlyMemory<byte> row)
    {
        lock (gate)
        {
            return (heads ??= new(ByteMemoryComparer.Instance))[row] = GetAsync();
        }

        async Task<EntryHead?> GetAsync() => await state.GetAsync(row) is { } value ? StateRows.DecodeHead(value.Span) : null;
    }

    /// <summary>The head that the store has. Null if it is not known.</summary>
    public EntryHead? Find(ReadOnlyMemory<byte> row)
    {
        lock (gate)
        {
            return heads?.GetValueOrDefault(row) is { IsCompletedSuccessfully: true } read ? read.Result : null;
        }
    }

    /// <summary>Call this after the store has got the rows. A read that began before that may have seen the old ones.</summary>
    public void Forget(StateBatch applied)
    {
        lock (gate)
        {
            for (var i = 0; heads is not null && i < applied.Changes.Count; i++)
            {
                heads.Remove(applied.Changes[i].Key);
            }
        }
    }

    public void Clear()
    {
        lock (gate)
        {
            heads = null;
        }
    }
}
