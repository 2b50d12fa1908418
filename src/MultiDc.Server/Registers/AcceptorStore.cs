using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MultiDc.Grains;
using MultiDc.Raft.Paxos;
using MultiDc.Routing.Shards;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Registers;

/// <summary>An acceptor cannot answer now. The message is for operators.</summary>
internal sealed class AcceptorUnavailableException(string message) : Exception(message);

/// <summary>
/// An acceptor's keys, in an ordinary shard that has one replica. So stores, moves and epochs serve it unchanged.
/// <code>
/// r KEY     the Acceptor of a register          count    how many such rows were written
/// sealed    there after a seal                  seen/N   the greatest count that acceptor N of the set is known to have had
/// </code>
/// </summary>
internal sealed class AcceptorStore(ShardRouter router, ReplicaAddress seat)
{
    /// <summary>Why a sealed acceptor does not answer.</summary>
    public const string Sealed = "a rebuild has sealed it. If that has failed, rerun 'multidc keyspace rebuild'";

    private const int RowsOfPage = 256;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // A proposer cannot use a write whose answer it has missed, and the write for its next ballot would be just as late.
    private static readonly TimeSpan WritePatience = RetryRules.LongestCall;
    private static readonly byte[] RowPrefix = "r"u8.ToArray();
    private static readonly byte[] CountKey = "count"u8.ToArray();
    private static readonly byte[] SealedKey = "sealed"u8.ToArray();

    private readonly ReplicaPlace[] places = [seat.Place];

    /// <summary>
    /// Ends the writes that begin from now on. The router must not repeat one in a later opening: it would raise the count of a store that
    /// has forgotten others.
    /// </summary>
    public CancellationToken Ended { get; set; }

    /// <summary>The key under which a register's row is stored.</summary>
    public static byte[] RowKeyOf(ReadOnlySpan<byte> key) => [.. RowPrefix, .. key];

    /// <returns>The row, and its revision for <see cref="TryWriteAsync"/>.</returns>
    public async Task<(Acceptor Row, Revision Revision)> ReadAsync(ReadOnlyMemory<byte> key)
    {
        var read = await Task.WhenAll(GetAsync(RowKeyOf(key.Span)), GetAsync(SealedKey));
        return read[1] is not null ? throw new AcceptorUnavailableException(Sealed)
            : read[0] is { } row ? (PaxosCodec.Decode<Acceptor>(row.Value), row.ModifyRevision) : (Acceptor.Initial, default);
    }

    /// <returns>The number of writes with this one. Null if the row has changed since it was read, or if the acceptor is sealed.</returns>
    public async Task<long?> TryWriteAsync(ReadOnlyMemory<byte> key, Revision read, Acceptor row)
    {
        var rowKey = RowKeyOf(key.Span);
        var written = await CommitAsync(
            [Compare.ModifyRevision(rowKey, CompareRelation.Equal, read), Compare.Absent(SealedKey)],
            [new PutOperation(rowKey, PaxosCodec.Encode(row)), new AddOperation(CountKey, 1)]);
        return written.Succeeded ? written.Results[^1].Number : null;
    }

    public async Task<long> GetWriteCountAsync() => NumberOf(await GetAsync(CountKey));

    /// <inheritdoc cref="IAcceptorGrain.NoteAsync"/>
    public async Task<ImmutableArray<long>> NoteAsync(ImmutableArray<long> writeCounts)
    {
        var steps = writeCounts.Select(static (count, i) => new MaxOperation(SeenKeyOf(i), count));
        return [.. (await CommitAsync([], steps)).Results.Select(static result => result.Number!.Value)];
    }

    /// <returns>The number of writes. A seal counts, so that a store which forgets it is found.</returns>
    public async Task<long> SealAsync() =>
        (await CommitAsync([], [new PutOperation(SealedKey, default), new AddOperation(CountKey, 1)])).Results[^1].Number!.Value;

    /// <summary>
    /// Gives rows to an acceptor that answers nobody yet. All acceptors of its set get the same ones. They count as writes that all have
    /// seen, so that a store is refused if it is rolled back to a time when it lacked some.
    /// </summary>
    /// <remarks>Never repeat it after a failure. The first write could come late, and replace a row that has changed since.</remarks>
    public Task FillAsync(IReadOnlyCollection<(ReadOnlyMemory<byte> Key, Acceptor Row)> rows, int acceptors, TimeSpan patience) =>
        CommitAsync(
            [],
            [
                .. rows.Select(static one => new PutOperation(RowKeyOf(one.Key.Span), PaxosCodec.Encode(one.Row))),
                .. Enumerable.Range(0, acceptors).Select(SeenKeyOf).Append(CountKey).Select(key => new AddOperation(key, rows.Count)),
            ],
            patience);

    public async Task<AcceptorRows> ReadRowsAsync(ReadOnlyMemory<byte>? after)
    {
        var request =
            new ScanRequest(RowPrefix, after is { } last ? RowKeyOf(last.Span) : default(ReadOnlyMemory<byte>?), RowsOfPage, default);
        var page = await router.ScanAsync(seat.Shard, places, request, Patience);
        return page.Rejection is { } rejection ? throw new AcceptorUnavailableException(rejection.Detail) : new(
            [.. page.Entries.Select(static row => row with { Key = row.Key[RowPrefix.Length..] })], page.HasMore,
            await GetAsync(SealedKey) is not null, null);
    }

    private async Task<KeyValueEntry?> GetAsync(byte[] key) => await router.ReadAsync(seat.Shard, places, key, Patience) switch
    {
        ReadServed served => served.Entry,
        var other => throw new AcceptorUnavailableException(((ReadRejected)other).Detail),
    };

    private async Task<AppliedBatch> CommitAsync(
        IEnumerable<Compare> conditions, IEnumerable<WriteOperation> steps, TimeSpan? patience = null) =>
        await router.WriteAsync(seat.Shard, places, BatchOperation.Of(conditions, steps), patience ?? WritePatience, Ended) switch
        {
            AppliedBatch applied => applied,
            Rejected rejected => throw new AcceptorUnavailableException(rejected.Detail),
            var other => throw new AcceptorUnavailableException(((Unknown)other).Detail),
        };

    private static byte[] SeenKeyOf(int acceptor) => Encoding.ASCII.GetBytes($"seen/{acceptor}");

    private static long NumberOf(KeyValueEntry? entry) => entry is null ? 0 : long.Parse(entry.Value.Span, CultureInfo.InvariantCulture);
}
