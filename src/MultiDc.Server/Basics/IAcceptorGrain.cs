using System.Collections.Immutable;
using Orleans.Concurrency;

namespace MultiDc.Server.Basics;

/// <summary>An acceptor of a keyspace of registers, for silos. The key is the address of its replica.</summary>
[Alias("MultiDc.IAcceptorGrain")]
internal interface IAcceptorGrain : IGrainWithStringKey
{
    /// <summary>Asks about one key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="request">The request, by <see cref="Raft.Paxos.PaxosCodec"/>.</param>
    /// <param name="credential">The silos' credential.</param>
    [AlwaysInterleave, Alias("Ask")]
    Task<AcceptorAnswer> AskAsync(ReadOnlyMemory<byte> key, byte[] request, SiloCredential credential);

    /// <summary>Durably notes how many writes each acceptor of the set is known to have made.</summary>
    /// <param name="writeCounts">The numbers, in the order of the acceptors. Zero: nothing is known.</param>
    /// <param name="credential">The silos' credential.</param>
    /// <returns>The greatest numbers that this acceptor knows. Default if it cannot tell now.</returns>
    [AlwaysInterleave, Alias("Note")]
    Task<ImmutableArray<long>> NoteAsync(ImmutableArray<long> writeCounts, SiloCredential credential);

    /// <summary>Makes the acceptor refuse all requests about keys, for ever.</summary>
    /// <returns>Null if it does. Otherwise why not.</returns>
    [AlwaysInterleave, Alias("Seal")]
    Task<string?> SealAsync(SiloCredential credential);

    /// <summary>Returns what it keeps of the next keys, in their order. Also after it was sealed.</summary>
    /// <param name="after">The last key of the page before. Null: from the first.</param>
    /// <param name="credential">The silos' credential.</param>
    [AlwaysInterleave, Alias("ReadRows")]
    Task<AcceptorRows> ReadRowsAsync(ReadOnlyMemory<byte>? after, SiloCredential credential);
}

/// <summary>An acceptor's reply, or why there is none.</summary>
/// <param name="Reply">The reply, by <see cref="Raft.Paxos.PaxosCodec"/>. Null if there is none.</param>
/// <param name="WriteCount">How many writes the acceptor has made, if this request has made one. Otherwise zero.</param>
/// <param name="Problem">Why there is no reply.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AcceptorAnswer")]
internal sealed record AcceptorAnswer(
    [property: Id(0)] byte[]? Reply, [property: Id(1)] long WriteCount, [property: Id(2)] string? Problem) : Routing.Bulk.ISizedReply
{
    long Routing.Bulk.ISizedReply.Bytes => Reply?.Length ?? 0;
}

/// <summary>A page of an acceptor's keys.</summary>
/// <param name="Rows">The keys of the registers. Each value is an <see cref="Raft.Paxos.Acceptor"/>.</param>
/// <param name="HasMore">True if another page follows.</param>
/// <param name="IsSealed">True if the acceptor was sealed before the page was read, or soon after.</param>
/// <param name="Problem">Why there is no page. Null if there is one.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.AcceptorRows")]
internal sealed record AcceptorRows(
    [property: Id(0)] ImmutableArray<KeyValueEntry> Rows, [property: Id(1)] bool HasMore, [property: Id(2)] bool IsSealed,
    [property: Id(3)] string? Problem);
