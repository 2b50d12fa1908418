using MultiDc.Backup;
using MultiDc.Host.Stores;
using MultiDc.Raft;
using MultiDc.Raft.Paxos;
using MultiDc.Server.Registers;

namespace MultiDc.Host.Salvage;

/// <summary>Turns the rows of salvaged acceptors into keys. Each key gets the state with the greatest ballot.</summary>
/// <param name="firstRevision">The revision after which the keyspace begins.</param>
internal sealed class SalvagedRegisters(ulong firstRevision)
{
    private static readonly byte[] RowPrefix = AcceptorStore.RowKeyOf([]);

    /// <summary>The greatest revision so far. Deleted keys have revisions too.</summary>
    public Revision LastRevision { get; private set; } = new(firstRevision);

    /// <param name="rows">The rows of all acceptors, in key order.</param>
    /// <exception cref="FormatException">A row is damaged, or of a later version.</exception>
    public IEnumerable<BackupEntry> Read(IEnumerable<BackupEntry> rows)
    {
        var (key, acceptors) = (ReadOnlyMemory<byte>.Empty, new List<Acceptor>());
        foreach (var row in rows.Where(static row => row.Key.Span.StartsWith(RowPrefix)))
        {
            if (OverlaidState.KeyOrder.Compare(key, row.Key[RowPrefix.Length..]) != 0 && Take(key, acceptors) is { } entry)
            {
                yield return entry;
            }

            key = row.Key[RowPrefix.Length..];
            acceptors.Add(Decode(row.Value!.Value));
        }

        if (Take(key, acceptors) is { } last)
        {
            yield return last;
        }
    }

    // Null if the key is absent.
    private BackupEntry? Take(ReadOnlyMemory<byte> key, List<Acceptor> acceptors)
    {
        var value = RegisterValue.Decode(Acceptor.Succeeding([Acceptor.Initial, .. acceptors]).State.Value, firstRevision);
        acceptors.Clear();
        LastRevision = new(Math.Max(LastRevision.Value, value.Revision));
        return value.EntryOf(key) is { } entry ? BackupEntry.Of(entry) : null;
    }

    private static Acceptor Decode(ReadOnlyMemory<byte> row)
    {
        try
        {
            return PaxosCodec.Decode<Acceptor>(row);
        }
        catch (CodecException exception)
        {
            throw new FormatException($"a row of an acceptor cannot be read: {exception.Message}", exception);
        }
    }
}
