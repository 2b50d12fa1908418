using System.Collections.Concurrent;
using System.Collections.Immutable;
using MultiDc.Raft.Paxos;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Registers;

/// <summary>What a proposer needs of the network.</summary>
internal interface IAcceptorLinks
{
    /// <summary>Asks one acceptor of a keyspace. It never throws.</summary>
    /// <returns>The reply, or why there is none.</returns>
    Task<(AcceptorReply? Reply, string? Problem)> AskAsync(
        KeyspaceDescriptor keyspace, int acceptor, ReadOnlyMemory<byte> key, byte[] request);
}

/// <summary>
/// Calls acceptors. It remembers how many writes each has confirmed, and soon tells all of them. That is how an acceptor whose store has
/// forgotten something is found, see <see cref="OpeningCheck"/>.
/// </summary>
internal sealed partial class AcceptorLinks(
    IDatacenterLinks links, SiloAuthenticator gate, TimeProvider time, ILogger<AcceptorLinks> logger)
    : IAcceptorLinks
{
    // Calls to a datacenter that is lost pile up until they time out. Nobody waits for them. Each may hold a value.
    private const int MaxCallsToDatacenter = 1024;

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan NotePause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<DatacenterId, int> calls = new();

    // By the generation of the acceptors.
    private readonly ConcurrentDictionary<ulong, Counts> counts = new();

    private sealed class Counts(int acceptors)
    {
        public long[] Writes { get; } = new long[acceptors];

        public bool IsToBeTold { get; set; }
    }

    /// <summary>The replica of an acceptor.</summary>
    public static ReplicaAddress SeatOf(KeyspaceDescriptor acceptor) => new(acceptor.ShardAt(0), acceptor.Datacenters[0]);

    /// <summary>The greatest numbers of writes that this process has seen of the acceptors.</summary>
    public ImmutableArray<long> WriteCountsOf(KeyspaceDescriptor keyspace)
    {
        var known = CountsOf(keyspace);
        lock (known)
        {
            return [.. known.Writes];
        }
    }

    public async Task<(AcceptorReply? Reply, string? Problem)> AskAsync(
        KeyspaceDescriptor keyspace, int acceptor, ReadOnlyMemory<byte> key, byte[] request)
    {
        try
        {
            // A proposal waits only for a majority, so a long timeout costs nothing when one acceptor is lost.
            var answer = await CallAsync(
                keyspace.Acceptors[acceptor], (grain, credential) => grain.AskAsync(key, request, credential), RetryRules.LongestCall);
            Note(keyspace, acceptor, answer.WriteCount);
            return (answer.Reply is { } reply ? PaxosCodec.Decode<AcceptorReply>(reply) : null, answer.Problem);
        }
        catch (Exception exception)
        {
            return (null, exception.Message);
        }
    }

    /// <exception cref="AcceptorUnavailableException">The acceptor did not answer.</exception>
    public async Task<T> CallAsync<T>(
        KeyspaceDescriptor acceptor, Func<IAcceptorGrain, SiloCredential, Task<T>> call, TimeSpan? timeout = null)
    {
        var seat = SeatOf(acceptor);
        var running = calls.AddOrUpdate(seat.Datacenter, 1, static (_, before) => before + 1);
        try
        {
            return running <= MaxCallsToDatacenter && links.TryGetLink(seat.Datacenter, out var link) && link.IsUp
                && link.TryGetGrain<IAcceptorGrain>(seat.ToString(), out var grain)
                ? await call(grain, gate.Own).WaitAsync(timeout ?? CallTimeout, time, link.Lost)
                : throw new AcceptorUnavailableException("its datacenter does not answer");
        }
        catch (Exception exception) when (exception is not AcceptorUnavailableException)
        {
            throw new AcceptorUnavailableException(
                exception is TimeoutException or OperationCanceledException ? "it did not answer" : exception.Message);
        }
        finally
        {
            calls.AddOrUpdate(seat.Datacenter, 0, static (_, before) => before - 1);
        }
    }

    /// <summary>Tells an acceptor what this process knows, and returns what that knows. Default if it does not answer.</summary>
    public async Task<ImmutableArray<long>> ExchangeCountsAsync(KeyspaceDescriptor keyspace, KeyspaceDescriptor acceptor)
    {
        try
        {
            return await CallAsync(acceptor, (grain, credential) => grain.NoteAsync(WriteCountsOf(keyspace), credential));
        }
        catch (AcceptorUnavailableException exception)
        {
            LogNotTold(logger, acceptor.Datacenters[0], keyspace.Name, exception.Message);
            return default;
        }
    }

    /// <summary>Notes that an acceptor has made so many writes.</summary>
    public void Note(KeyspaceDescriptor keyspace, int acceptor, long writeCount)
    {
        var known = CountsOf(keyspace);
        lock (known)
        {
            if (writeCount > known.Writes[acceptor])
            {
                known.Writes[acceptor] = writeCount;
                _ = known.IsToBeTold ? null : TellSoonAsync(keyspace, known);
            }
        }
    }

    private async Task TellSoonAsync(KeyspaceDescriptor keyspace, Counts known)
    {
        known.IsToBeTold = true;
        await Task.Delay(NotePause, time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (known)
        {
            known.IsToBeTold = false;
        }

        await Task.WhenAll(keyspace.Acceptors.Select(acceptor => ExchangeCountsAsync(keyspace, acceptor)));
    }

    private Counts CountsOf(KeyspaceDescriptor keyspace) =>
        counts.GetOrAdd(keyspace.AcceptorGeneration, static (_, acceptors) => new(acceptors), keyspace.Datacenters.Length);

    [LoggerMessage(7200, LogLevel.Debug, "The acceptor in {Datacenter} of keyspace {Keyspace} was not told the counts of writes: {Reason}")]
    private static partial void LogNotTold(ILogger logger, DatacenterId datacenter, string keyspace, string reason);
}
