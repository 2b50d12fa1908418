using System.Runtime.CompilerServices;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Scans that return each page as it is read.</summary>
internal sealed partial class MultiDcClient
{
    // The number of entries in one request to a shard.
    private const int ScanPageEntries = 256;

    // The number of keys in one request without values. A shard returns no more.
    private const int KeyPageEntries = 1000;

    private const long AllEntries = ShardMerge.AllEntries;

    public IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
        string keyspace, KeyInterval keys, bool backwards, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPagedAsync(keyspace, RequestFor(keys) with { Backwards = backwards }, timeout, cancellationToken);

    private async IAsyncEnumerable<KeyValueEntry> ScanPagedAsync(
        string keyspace, ScanRequest request, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var patience = WaitTime.Require(timeout ?? options.DefaultTimeout, nameof(timeout));
        var descriptor = await FindForScanAsync(keyspace, patience, cancellationToken).ConfigureAwait(false);
        var entries = OfKeyspaceOrSuccessorAsync<KeyValueEntry>(
            descriptor,
            (found, last) => EntriesAsync(
                found, last is null ? request : request.Backwards ? request with { Before = last.Key } : request with { After = last.Key },
                AllEntries, () => patience, cancellationToken),
            cancellationToken);
        await foreach (var entry in entries.ConfigureAwait(false))
        {
            yield return entry;
        }
    }

    public async IAsyncEnumerable<KeyValueEntry> ScanAtLeastAsync(
        string keyspace, KeyInterval keys, WatchToken atLeast, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var patience = WaitTime.Require(timeout ?? options.DefaultTimeout, nameof(timeout));
        ArgumentNullException.ThrowIfNull(atLeast);
        var descriptor = await FindForScanAsync(keyspace, patience, cancellationToken).ConfigureAwait(false);
        descriptor = await CatchUpAsync(descriptor, atLeast.Keyspace, cancellationToken).ConfigureAwait(false);
        if (descriptor.Group != atLeast.Keyspace)
        {
            throw new MultiDcUnavailableException(RejectionReason.UnknownKeyspace, $"the token is not of the shards of '{keyspace}'");
        }

        var request = RequestFor(keys) with { MaxEntries = KeyPageEntries, MayBeStale = true };
        var entries = EntriesAsync(descriptor, request, AllEntries, () => patience, cancellationToken, atLeast);
        await foreach (var entry in entries.ConfigureAwait(false))
        {
            yield return entry;
        }
    }

    public async IAsyncEnumerable<KeyValueEntry> ScanSinceAsync(
        string keyspace, KeyInterval keys, string written, Revision revision, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var patience = WaitTime.Require(timeout ?? options.DefaultTimeout, nameof(timeout));
        var request = RequestFor(keys);
        var key = UnicodeText.ToBytes(written);
        var descriptor = await FindForScanAsync(keyspace, patience, cancellationToken).ConfigureAwait(false);
        var entries = OfKeyspaceOrSuccessorAsync<KeyValueEntry>(descriptor, Continue, cancellationToken);
        await foreach (var entry in entries.ConfigureAwait(false))
        {
            yield return entry;
        }

        IAsyncEnumerable<KeyValueEntry> Continue(KeyspaceDescriptor found, KeyValueEntry? last)
        {
            var rest = last is null ? request : request with { After = last.Key };
            var atLeast = found.Group == descriptor.Group ? FindLocalMinimum(found, request, key, revision) : null;
            return EntriesAsync(
                found, rest with { MayBeStale = atLeast is not null }, AllEntries, () => patience, cancellationToken, atLeast);
        }
    }

    // Revisions of different shards cannot be compared, and a session may have seen a later one.
    private WatchToken? FindLocalMinimum(
        KeyspaceDescriptor descriptor, ScanRequest request, ReadOnlyMemory<byte> written, Revision revision)
    {
        var shard = descriptor.ShardOf(written.Span);
        var isInShard = descriptor.Partitioning == Partitioning.Hash && IsOfOneShard(descriptor, WatchFilter.Prefix(request.Prefix))
            && descriptor.ShardOf(request.Prefix.Span) == shard;
        return session is null && isInShard && descriptor.FullPlaces.Any(place => place.Datacenter == links.Local)
            ? WatchToken.OfShard(descriptor.Group, descriptor.ShardCount, shard.Number, revision)
            : null;
    }

    /// <summary>The console's scan. It may leave the values out, and take the nearest replicas' states without a majority.</summary>
    internal IAsyncEnumerable<KeyValueEntry> BrowseAsync(
        KeyspaceDescriptor keyspace, ScanRequest request, bool mayBeStale, CancellationToken cancellationToken) => EntriesAsync(
        keyspace, request with { MayBeStale = mayBeStale }, request.KeysOnly ? request.MaxEntries : AllEntries,
        () => options.DefaultTimeout, cancellationToken);

    public Task<DeletedKeys> DeleteRangeAsync(string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var entries = ScanKeysAsync(keyspace, keys, timeout, cancellationToken);
        return RangeDeletion.DeleteAsync(this, keyspace, entries, timeout, cancellationToken);
    }

    /// <summary>The entries, without their values.</summary>
    internal IAsyncEnumerable<KeyValueEntry> ScanKeysAsync(
        string keyspace, KeyInterval keys, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPagedAsync(keyspace, RequestForKeys(keys), timeout, cancellationToken);

    /// <summary>The keys of each shard. All are in one group if the keyspace is not known.</summary>
    internal async Task<IEnumerable<IEnumerable<ReadOnlyMemory<byte>>>> GroupByShardAsync(
        string keyspace, IEnumerable<ReadOnlyMemory<byte>> keys, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var (descriptor, _) = await ring.FindAsync(keyspace, timeout ?? options.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        return keys.GroupBy(key => descriptor?.ShardOf(key.Span).Number);
    }

    private async Task<KeyspaceDescriptor> FindForScanAsync(string keyspace, TimeSpan patience, CancellationToken cancellationToken)
    {
        var (descriptor, unknown) = await ring.FindAsync(keyspace, patience, cancellationToken).ConfigureAwait(false);
        return descriptor ?? throw new MultiDcUnavailableException(unknown!.Reason, unknown.Detail);
    }

    private static void RequireRaftShards(KeyspaceDescriptor keyspace, string what)
    {
        if (keyspace.HasRegisters)
        {
            throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, RegisterLimits.DescribeLack(keyspace.Name, what));
        }
    }

    private static ScanRequest RequestFor(KeyInterval keys) =>
        new((keys ?? throw new ArgumentNullException(nameof(keys))).Prefix, keys.After, ScanPageEntries, default) { Before = keys.Before };

    private static ScanRequest RequestForKeys(KeyInterval keys) => RequestFor(keys) with { MaxEntries = KeyPageEntries, KeysOnly = true };

    public Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPageAsync(keyspace, prefix, limit, token, token?.Last, timeout, cancellationToken);

    public Task<ScanPage> ScanPageAfterAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ReadOnlyMemory<byte> after, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ScanPageAsync(keyspace, prefix, limit, null, after, timeout, cancellationToken);

    private async Task<ScanPage> ScanPageAsync(
        string keyspace, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token, ReadOnlyMemory<byte>? after, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        if (limit is < 1 or > IMultiDcClient.MaxScanPageEntries)
        {
            return Refused(new(RejectionReason.InvalidArgument, $"a page of {limit} entries; 1 to {IMultiDcClient.MaxScanPageEntries} are allowed"));
        }

        var deadline = new Deadline(time, timeout ?? options.DefaultTimeout);
        return await OfKeyspaceAsync(
            keyspace,
            deadline,
            descriptor => ReadPageAsync(descriptor, prefix, limit, token, after, deadline, cancellationToken),
            static problem => Refused(new(problem.Reason, problem.Detail)),
            static page => page.Rejection is { Reason: RejectionReason.UnknownKeyspace },
            cancellationToken).ConfigureAwait(false);
    }

    private async Task<ScanPage> ReadPageAsync(
        KeyspaceDescriptor descriptor, ReadOnlyMemory<byte> prefix, int limit, ScanToken? token, ReadOnlyMemory<byte>? after, Deadline deadline, CancellationToken cancellationToken)
    {
        descriptor = await CatchUpAsync(descriptor, token?.Group, cancellationToken).ConfigureAwait(false);
        if (DescribeProblem(token, descriptor, prefix) is { } wrong)
        {
            return Refused(new(RejectionReason.InvalidArgument, wrong));
        }

        // Request one entry more than the page has, to find out whether more follow.
        var entries = new List<KeyValueEntry>();
        try
        {
            var request = new ScanRequest(prefix, after, ScanPageEntries, default);
            var found = EntriesAsync(descriptor, request, limit + 1, () => deadline.Remaining, cancellationToken);
            await foreach (var entry in found.ConfigureAwait(false))
            {
                if (entries.Count == limit)
                {
                    return new(entries, ScanToken.Of(descriptor.Group, prefix, entries[^1].Key));
                }

                entries.Add(entry);
            }
        }
        catch (MultiDcUnavailableException exception)
        {
            return Refused(new(exception.Reason, exception.Message));
        }

        return new(entries, null);
    }

    private static string? DescribeProblem(ScanToken? token, KeyspaceDescriptor descriptor, ReadOnlyMemory<byte> prefix) => token is null ? null
        : token.Group == descriptor.Group || descriptor.DescendsFrom(token.Group)
            ? token.Prefix.Span.SequenceEqual(prefix.Span) ? null : "the token belongs to a scan of another prefix"
        : Names.KeyspaceOf(token.Group) == descriptor.Name
            ? $"the token belongs to a keyspace '{descriptor.Name}' that was dropped; a different keyspace now has that name"
        : $"the token belongs to keyspace '{Names.KeyspaceOf(token.Group)}', but the scan is for '{descriptor.Name}'";

    private static ScanPage Refused(ReadRejected rejection) => new([], null, rejection);

    // Returns all entries in the requested order. The caller takes at most as many as it wants, so the shards need not read more.
    private IAsyncEnumerable<KeyValueEntry> EntriesAsync(
        KeyspaceDescriptor descriptor, ScanRequest request, long wanted, Func<TimeSpan> patience, CancellationToken cancellationToken,
        WatchToken? atLeast = null)
    {
        RequireRaftShards(descriptor, "scans, or deletions of ranges");
        var shards = Enumerable.Range(0, descriptor.ShardCount).Where(number => MayHave(descriptor, number, request)).Select(ScanOf);
        return ShardMerge.ReadAsync(descriptor.Partitioning, [.. shards], request.Backwards, wanted, cancellationToken);

        ShardScan ScanOf(int number) =>
            new(request, page => ReadShardAsync(descriptor, number, page, atLeast?.RevisionOf(number), patience(), cancellationToken));
    }

    internal static bool MayHave(KeyspaceDescriptor descriptor, int number, ScanRequest request)
    {
        if (descriptor.Partitioning == Partitioning.Hash)
        {
            return !IsOfOneShard(descriptor, WatchFilter.Prefix(request.Prefix))
                || descriptor.ShardOf(request.Prefix.Span).Number == number;
        }

        var range = descriptor.RangeOf(number);
        var isPassed = request.After is { } after && range.Before is { } end
            && after.Span.SequenceCompareTo(KeyInterval.Predecessor(end.Span).Span) >= 0;
        var isBehind = request.Before is { } before && range.From.Span.SequenceCompareTo(before.Span) >= 0;
        return range.MayContainPrefix(request.Prefix.Span) && !isPassed && !isBehind;
    }

    // A page that is older than the minimum is read again from the leader.
    private async Task<ScanReply> ReadShardAsync(
        KeyspaceDescriptor descriptor, int number, ScanRequest page, Revision? atLeast, TimeSpan patience,
        CancellationToken cancellationToken)
    {
        var shard = descriptor.ShardAt(number);
        var read = session?.Begin(shard);
        var places = ring.FindPlaces(shard) is { Count: > 0 } now ? now : descriptor.FullPlaces;
        var request = page with { HasPriority = hasPriority, AllowsFollower = !page.CountsOnly };
        var reply = await router.ScanAsync(shard, places, request, patience, cancellationToken).ConfigureAwait(false);
        if (atLeast is { } minimum && (reply.Rejection is not null || reply.Revision.Value < minimum.Value))
        {
            reply = await router.ScanAsync(shard, places, request with { MayBeStale = false }, patience, cancellationToken)
                .ConfigureAwait(false);
        }

        read?.Note(reply.Revision);
        return reply.Rejection is { } rejection
            ? throw new MultiDcUnavailableException(rejection.Reason, $"shard {shard}: {rejection.Detail}")
            : reply;
    }
}
