using MultiDc.Ring;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Registers;

/// <summary>
/// Finds a store that was rolled back. An acceptor's Raft group has no other member who would notice. So after each opening, it compares
/// its count of writes with what the other acceptors remember of it, and answers nothing before. It waits for the word of all others, or
/// after three seconds for those that make a majority with it. The first word is not enough: it may be of one that was cut off from the
/// forgotten writes, and a link that is still connecting looks like a lost datacenter.
/// </summary>
internal sealed partial class OpeningCheck(
    ReplicaAddress seat, AcceptorStore store, RingView ring, AcceptorLinks links, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan WaitForAll = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The keyspace with the set to which the acceptor belongs, and its place there. Null if the ring has no such set now.
    /// </summary>
    public static (KeyspaceDescriptor Keyspace, int Number)? Find(RingSnapshot ring, string name) => (
        from keyspace in ring.Keyspaces
        where keyspace.HasRegisters
        from acceptor in keyspace.Acceptors.Index()
        where acceptor.Item.Group == name
        select ((KeyspaceDescriptor, int)?)(keyspace, acceptor.Index)).FirstOrDefault();

    /// <returns>Null if the acceptor may answer. Otherwise why it never may.</returns>
    /// <exception cref="OperationCanceledException">The opening has ended.</exception>
    public async Task<string?> RunAsync(Func<bool> isOpen)
    {
        var (begunAt, heard) = (default(long?), new Dictionary<int, long>());
        while (isOpen())
        {
            // The acceptors of a rebuild begin to answer when the ring names them.
            if (Find(ring.Ring, seat.Shard.Keyspace) is var (keyspace, self))
            {
                begunAt ??= time.GetTimestamp();
                var others = keyspace.Acceptors.Index().Where(other => other.Index != self && !heard.ContainsKey(other.Index)).ToArray();
                var answers = await Task.WhenAll(others.Select(other => links.ExchangeCountsAsync(keyspace, other.Item)));
                foreach (var (other, counts) in others.Zip(answers).Where(static one => !one.Second.IsDefault))
                {
                    heard[other.Index] = counts[self];
                }

                var needed = time.GetElapsedTime(begunAt.Value) < WaitForAll
                    ? keyspace.Datacenters.Length : (keyspace.Datacenters.Length / 2) + 1;
                var remembered = heard.Values.Append(links.WriteCountsOf(keyspace)[self]).Max();
                if (heard.Count + 1 >= needed && await TryCountAsync(keyspace, self) is var (own, noted))
                {
                    if (own >= Math.Max(remembered, noted))
                    {
                        return null;
                    }

                    // All shall remember it, also this store. The one that has told it may be down at the next opening.
                    links.Note(keyspace, self, remembered);
                    return Refuse(keyspace, own, Math.Max(remembered, noted));
                }
            }

            await Task.Delay(Retry, time);
        }

        throw new OperationCanceledException();
    }

    // It is read after the others have answered, because it may grow meanwhile if the replica has just moved.
    private async Task<(long Own, long Noted)?> TryCountAsync(KeyspaceDescriptor keyspace, int self)
    {
        try
        {
            var noted = (await store.NoteAsync(links.WriteCountsOf(keyspace)))[self];
            return (await store.GetWriteCountAsync(), noted);
        }
        catch (AcceptorUnavailableException exception)
        {
            LogNotCounted(logger, seat, exception.Message);
            return null;
        }
    }

    private string Refuse(KeyspaceDescriptor keyspace, long own, long remembered)
    {
        var detail = $"its store was rolled back: it has {own} writes, and has confirmed {remembered}. "
            + $"Replace it with 'multidc keyspace rebuild {keyspace.Name}'";
        LogRolledBack(logger, seat.Datacenter, keyspace.Name, detail);
        return detail;
    }

    [LoggerMessage(7201, LogLevel.Error, "The acceptor in {Datacenter} of keyspace {Keyspace} answers nobody, because {Detail}")]
    private static partial void LogRolledBack(ILogger logger, DatacenterId datacenter, string keyspace, string detail);

    [LoggerMessage(7202, LogLevel.Debug, "Acceptor {Replica} cannot read its count of writes yet: {Reason}")]
    private static partial void LogNotCounted(ILogger logger, ReplicaAddress replica, string reason);
}
