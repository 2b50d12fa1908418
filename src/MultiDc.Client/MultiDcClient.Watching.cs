using System.Runtime.CompilerServices;
using MultiDc.Client.Watching;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Watches.</summary>
internal sealed partial class MultiDcClient
{
    // How much can wait for a slow consumer: over all shards, and for one shard.
    private const int WaitingBytes = 4 * 1024 * 1024;
    private const int MaxPageBytes = 256 * 1024;
    private const int MinPageBytes = 16 * 1024;

    public IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        // For a watch, a time limit of null means the same as an infinite one.
        var patience = timeout is { } time && WaitTime.Require(time, nameof(timeout)) != Timeout.InfiniteTimeSpan ? time : (TimeSpan?)null;
        return Disposal.OrEnded(stop => WatchUntilAsync(keyspace, filter, start, patience, stop), router.Ended, cancellationToken);
    }

    private async IAsyncEnumerable<WatchBatch> WatchUntilAsync(
        string keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (filter.DescribeProblem() is { } problem)
        {
            throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, problem);
        }

        var (descriptor, unknown) = await FindForWatchAsync(keyspace, timeout, cancellationToken).ConfigureAwait(false);
        if (descriptor is null)
        {
            throw new MultiDcUnavailableException(unknown!.Reason, unknown.Detail);
        }

        // A revision or token belongs to one keyspace, and says nothing about a later one with the same name.
        descriptor = await CatchUpAsync(descriptor, start.Token?.Keyspace, cancellationToken).ConfigureAwait(false);
        var batches = OfKeyspaceOrSuccessorAsync<WatchBatch>(
            descriptor,
            (found, last) => found.Group == descriptor.Group || found.DescendsFrom(descriptor.Group) || start == WatchStart.Now
                ? ThroughSplitsAsync(found, filter, last is null ? start : WatchStart.After(last.Token), timeout, cancellationToken)
                : throw new MultiDcUnavailableException(
                    RejectionReason.UnknownKeyspace,
                    $"keyspace '{keyspace}' was dropped; the current keyspace with that name is a different one"),
            cancellationToken);
        await foreach (var batch in batches.ConfigureAwait(false))
        {
            yield return batch;
        }
    }

    // All changes of the parents come before any of the children. So each key keeps its order, and a token is of one group.
    private async IAsyncEnumerable<WatchBatch> ThroughSplitsAsync(
        KeyspaceDescriptor keyspace, WatchFilter filter, WatchStart start, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var group = FindStart(keyspace, start); ;)
        {
            await using (var batches = BatchesAsync(group, filter, start, timeout, cancellationToken).GetAsyncEnumerator(cancellationToken))
            {
                while (await MoveNextAsync(batches, group).ConfigureAwait(false))
                {
                    yield return batches.Current;
                }
            }

            // The stream ends only if the shards were split. A ring that does not say so yet is old.
            while (keyspace.Group == group.Group)
            {
                keyspace = await ring.FindSuccessorAsync(group, cancellationToken).ConfigureAwait(false)
                    ?? (ring.FindPlaces(group.ShardAt(0)) is [] ? throw Dropped() : keyspace);
                await Task.Delay(keyspace.Group == group.Group ? ConnectPollPeriod : default, time, cancellationToken)
                    .ConfigureAwait(false);
            }

            var parent = keyspace.DescendsFrom(group.Group) ? group.Incarnation : throw Dropped();
            group = keyspace.Groups.FirstOrDefault(one => one.Ancestors is [.., var last] && last.Incarnation == parent)
                ?? throw Erased(keyspace, start);

            // A revision that another client has read may be of a child already.
            var first = new Revision(Math.Max(group.FirstIndex, start.Revision?.Value ?? 0));
            var token = IsOfOneShard(group, filter)
                ? WatchToken.OfShard(group.Group, group.ShardCount, group.ShardOf(filter.Bytes.Span).Number, first)
                : WatchToken.OfAllShards(group.Group, Enumerable.Repeat(new Revision(group.FirstIndex), group.ShardCount));
            start = WatchStart.After(token);
            yield return new(group.ShardAt(token.Shards.First()), first, [], token);
        }

        MultiDcUnavailableException Dropped() => new(RejectionReason.UnknownKeyspace, $"keyspace '{keyspace.Name}' was dropped");

        async ValueTask<bool> MoveNextAsync(IAsyncEnumerator<WatchBatch> batches, KeyspaceDescriptor group)
        {
            try
            {
                return await batches.MoveNextAsync().ConfigureAwait(false);
            }
            catch (MultiDcUnavailableException gone) when (gone.Reason == RejectionReason.UnknownKeyspace && group.Group != keyspace.Group)
            {
                throw Erased(keyspace, start);
            }
        }
    }

    private static KeyspaceDescriptor FindStart(KeyspaceDescriptor keyspace, WatchStart start)
    {
        return !IsBefore(keyspace) ? keyspace : keyspace.Parents is { } parents && !IsBefore(parents) ? parents
            : throw Erased(keyspace, start);

        bool IsBefore(KeyspaceDescriptor group) => start.Token is { } token ? group.DescendsFrom(token.Keyspace)
            : !group.Ancestors.IsEmpty && start.Revision?.Value < group.FirstIndex;
    }

    private static WatchCompactedException Erased(KeyspaceDescriptor keyspace, WatchStart start) => new(
        keyspace.ShardAt(0), start.Revision ?? start.Token?.RevisionOf(start.Token.Shards.First()) ?? default, new(keyspace.FirstIndex));

    private async IAsyncEnumerable<WatchBatch> BatchesAsync(
        KeyspaceDescriptor descriptor, WatchFilter filter, WatchStart start, TimeSpan? timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        RequireRaftShards(descriptor, "watches");

        // A token of all shards, such as that of a watch of all keys, continues on all shards.
        int? only = !IsOfOneShard(descriptor, filter) || (filter.IsPrefix && start.Token is { IsOfAllShards: true }) ? null : RingSnapshot.ShardOf(descriptor, filter.Bytes.Span).Number;
        int[] shards = only is { } one ? [one] : [.. Enumerable.Range(0, descriptor.ShardCount)];
        var from = start.Revision is { } revision
            ? WatchToken.OfShard(descriptor.Group, descriptor.ShardCount, shards[0], revision)
            : start.Token;
        if (DescribeProblem(from, descriptor, shards) is { } wrong)
        {
            throw new MultiDcUnavailableException(RejectionReason.InvalidArgument, wrong);
        }

        var context = NewWatchContext(timeout);
        var pageBytes = WatchPageBytesOf(shards.Length);
        var watches = shards.ToDictionary(
            static number => number,
            number => new ShardWatch(descriptor.ShardAt(number), descriptor.FullPlaces, filter, from?.RevisionOf(number), pageBytes, context));
        var merged = new MergedWatch(
            descriptor.Group,
            watches,
            from,
            begun => only is { } number
                ? WatchToken.OfShard(descriptor.Group, descriptor.ShardCount, number, begun[number])
                : WatchToken.OfAllShards(descriptor.Group, shards.Select(shard => begun[shard])),
            time);
        await foreach (var batch in merged.RunAsync(cancellationToken).ConfigureAwait(false))
        {
            // Remember the batch before the consumer gets it, so that the consumer's next read is not older.
            session?.Begin(batch.Shard).NoteMaybeOlder(batch.Revision);
            yield return batch;
        }
    }

    private ShardWatchContext NewWatchContext(TimeSpan? timeout) => new(
        links, ring, detours, options.Watch, options.Router.AttemptTimeout, WaitTime.Finite(options.DefaultTimeout), timeout, time, jitter);

    private static int WatchPageBytesOf(int shards) => Math.Clamp(WaitingBytes / shards, MinPageBytes, MaxPageBytes);

    // If a prefix contains a whole tag, all keys with that prefix share the tag.
    internal static bool IsOfOneShard(KeyspaceDescriptor keyspace, WatchFilter filter) =>
        !filter.IsPrefix || (keyspace.Partitioning == Partitioning.Hash && HashRange.PartitionOf(filter.Bytes.Span).Length < filter.Bytes.Length);

    private static string? DescribeProblem(WatchToken? from, KeyspaceDescriptor descriptor, int[] shards) => from is null ? null
        : from.Keyspace != descriptor.Group && Names.KeyspaceOf(from.Keyspace) == descriptor.Name
            ? $"the token belongs to a keyspace '{descriptor.Name}' that was dropped; a different keyspace now has that name"
        : from.Keyspace != descriptor.Group || from.ShardCount != descriptor.ShardCount
            ? $"the token belongs to keyspace '{from.Keyspace}' with {from.ShardCount} shards, but the watch is for '{descriptor.Name}' "
                + $"with {descriptor.ShardCount}"
        : !from.Shards.SequenceEqual(shards) ? "the token belongs to a watch of other shards: it was issued for a single key instead of a "
            + "prefix, for a prefix instead of a key, or for a key in another shard"
        : null;

    // Waits for the ring as long as the watch would wait for a shard.
    private async Task<(KeyspaceDescriptor? Keyspace, Rejected? Problem)> FindForWatchAsync(string keyspace, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        while (true)
        {
            var found = await ring.FindAsync(keyspace, timeout ?? options.DefaultTimeout, cancellationToken).ConfigureAwait(false);
            if (timeout is not null || found.Problem is not { Reason: RejectionReason.Unavailable })
            {
                return found;
            }
        }
    }
}
