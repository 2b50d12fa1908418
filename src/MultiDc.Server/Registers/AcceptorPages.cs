using MultiDc.Grains;
using MultiDc.Raft.Paxos;
using MultiDc.Ring;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Registers;

/// <summary>Reads the keys of a majority of acceptors, page by page. Every decided state is in one of them.</summary>
internal static class AcceptorPages
{
    private static readonly Comparer<ReadOnlyMemory<byte>> KeyOrder =
        Comparer<ReadOnlyMemory<byte>>.Create(static (x, y) => x.Span.SequenceCompareTo(y.Span));

    /// <summary>Reads a page. If the acceptor does not answer, the page says so.</summary>
    public static async Task<AcceptorRows> ReadAsync(AcceptorLinks links, KeyspaceDescriptor acceptor, ReadOnlyMemory<byte>? after)
    {
        try
        {
            return await links.CallAsync(acceptor, (grain, credential) => grain.ReadRowsAsync(after, credential));
        }
        catch (AcceptorUnavailableException exception)
        {
            return new([], false, false, exception.Message);
        }
    }

    /// <summary>Merges the pages that a majority has returned after the same key. Pure.</summary>
    /// <returns>What an acceptor that succeeds them has. The next pages begin after its last key.</returns>
    public static ((ReadOnlyMemory<byte> Key, Acceptor Row)[] Rows, bool HasMore) Merge(IReadOnlyList<AcceptorRows> pages)
    {
        // Behind the end of a page, nothing is known of its acceptor.
        var ends = pages.Where(static page => page.HasMore).Select(static page => page.Rows[^1].Key).Order(KeyOrder).ToArray();
        var rows = pages.SelectMany(static page => page.Rows).Where(row => ends is [] || KeyOrder.Compare(row.Key, ends[0]) <= 0)
            .OrderBy(static row => row.Key, KeyOrder).GroupBy(static row => row.Key, StateMachine.ByteMemoryComparer.Instance);

        // An acceptor that lacks a key counts as the initial one. That has the least ballots, so it can be left out.
        return (
            [.. rows.Select(static all => (all.Key, Acceptor.Succeeding([.. all.Select(static one => Decode(one.Value))])))],
            ends is not []);

        static Acceptor Decode(ReadOnlyMemory<byte> row) => PaxosCodec.Decode<Acceptor>(row);
    }

    /// <summary>The requests that replace the outdated rows of one acceptor's page. Pure.</summary>
    public static IEnumerable<(ReadOnlyMemory<byte> Key, Accept Request)> FindMissed(
        AcceptorRows page, IEnumerable<(ReadOnlyMemory<byte> Key, Acceptor Row)> newest)
    {
        var rows = page.Rows.ToDictionary(static row => row.Key, static row => row.Value, StateMachine.ByteMemoryComparer.Instance);
        foreach (var (key, row) in newest)
        {
            if (rows.TryGetValue(key, out var own) && PaxosCodec.Decode<Acceptor>(own).Accepted < row.Accepted)
            {
                yield return (key, new(row.Accepted, row.State, ReservesNext: false));
            }
        }
    }

    /// <inheritdoc cref="IRegisterGrain.ListKeysAsync"/>
    public static async Task<ScanReply> ListKeysAsync(AcceptorLinks links, KeyspaceDescriptor keyspace, ReadOnlyMemory<byte>? after)
    {
        var (pages, problems) = (new List<AcceptorRows>(), new List<string>());
        var calls = keyspace.Acceptors.Select(async acceptor => (acceptor, await ReadAsync(links, acceptor, after)));
        await foreach (var call in Task.WhenEach(calls))
        {
            // A sealed acceptor lacks the keys that its successors have got since.
            var (acceptor, page) = await call;
            if (page is { Problem: null, IsSealed: false })
            {
                pages.Add(page);
            }
            else
            {
                problems.Add(Describe(acceptor, page.Problem ?? AcceptorStore.Sealed));
            }

            if (pages.Count > keyspace.Acceptors.Length / 2)
            {
                var (rows, hasMore) = Merge(pages);
                return new([.. rows.Select(static row => new KeyValueEntry(row.Key, default, default, default, 0))], hasMore, null);
            }
        }

        return new([], false, new(RejectionReason.Unavailable, $"no majority of acceptors lists its keys; {string.Join("; ", problems)}"));
    }

    /// <summary>Says which acceptor has a problem.</summary>
    public static string Describe(KeyspaceDescriptor acceptor, string problem) => $"the acceptor in {acceptor.Datacenters[0]}: {problem}";
}
