using MultiDc.Grains;

namespace MultiDc.Routing.Bulk;

/// <summary>The kinds of calls that can carry bulk data. Replies of one kind in one keyspace tend to have similar sizes.</summary>
internal enum CallKind
{
    Write,
    Read,
    Scan,
    Watch,
    Copy,
}

/// <summary>A request between silos that copies data, such as a chunk of a snapshot or a page of a split.</summary>
internal interface ICopyRequest
{
    CallLoad Weigh();
}

/// <summary>A reply between silos that may carry a value.</summary>
internal interface ISizedReply
{
    long Bytes { get; }
}

/// <summary>What a call puts on the network.</summary>
/// <param name="Kind">Its kind.</param>
/// <param name="RequestBytes">The size of the request.</param>
/// <param name="Timeout">How long its caller waits.</param>
internal readonly record struct CallLoad(CallKind Kind, long RequestBytes, TimeSpan Timeout)
{
    // A scan of a whole keyspace, as in a backup, is assumed to have large pages until one has arrived.
    private const int FirstPageBytes = 64 * 1024;

    /// <summary>The number of requests in the call.</summary>
    public int Count { get; init; } = 1;

    /// <summary>The expected size of the reply, if none has been measured.</summary>
    public long ReplyBytes { get; init; }

    /// <summary>True if a lease or a membership table depends on the call.</summary>
    public bool HasPriority { get; init; }

    /// <summary>Weighs the arguments of a grain call. Null for a call that is never bulk data.</summary>
    public static CallLoad? Of(object?[]? arguments) => arguments switch
    {
        [WriteRequest write] => Of(write),
        [ReadRequest read] => Of(read),
        [WriteManyRequest many] => Sum(many.Writes, static write => Of(write)),
        [ReadManyRequest many] => Sum(many.Reads, static read => Of(read)),
        [Bundle bundle] => Sum(bundle.Parts, Of),
        [StaleReadRequest read] => new(CallKind.Read, read.Key.Length, read.Timeout),
        [ReadAtLeastRequest read] => new(CallKind.Read, read.Key.Length, read.Timeout),
        [ScanRequest { Split: ICopyRequest copy } scan] => copy.Weigh() with { Timeout = scan.Timeout },
        [ScanRequest { MaxEntries: > 2, CountsOnly: false } scan] => new(CallKind.Scan, 0, scan.Timeout)
        {
            HasPriority = scan.HasPriority,
            ReplyBytes = scan.Prefix.IsEmpty && !scan.KeysOnly ? FirstPageBytes : 0,
        },
        [WatchRequest watch] => new(CallKind.Watch, 0, watch.Timeout),
        [ICopyRequest copy, _] => copy.Weigh(),

        // The write and the read of a register, and a proposer's request to an acceptor.
        [string, WriteOperation write, TimeSpan timeout] => new(CallKind.Write, OperationLimits.BytesOf(write), timeout),
        [string, ReadOnlyMemory<byte> key, TimeSpan timeout] => new(CallKind.Read, key.Length, timeout),
        [ReadOnlyMemory<byte> key, byte[] request, _] => new(CallKind.Write, key.Length + request.Length, Shards.RetryRules.LongestCall),
        _ => null,
    };

    /// <summary>The size of the keys and values in a reply. Null if it says nothing about later replies.</summary>
    public static long? BytesOfReply(object? reply) => reply switch
    {
        ReadServed served => BytesOf(served.Entry),
        ISizedReply sized => sized.Bytes,
        ReadManyReply many => many.Results.Sum(BytesOfReply),
        BundleReply bundle => bundle.Answers.Sum(static answer => answer.Reads?.Sum(BytesOfReply)),
        ScanReply { Rejection: null, Split: null } page => page.Entries.Sum(BytesOf),
        WatchReply changes => changes.Revisions.Sum(static revision => revision.Events.Sum(static change => BytesOf(change.Entry))),
        _ => null,
    };

    /// <summary>The reply to writes and register reads that were never sent. Null for other calls, which throw instead.</summary>
    public static object? Refuse(object?[]? arguments, Rejected rejection) => arguments switch
    {
        [WriteRequest] or [string, WriteOperation, TimeSpan] => rejection,
        [string, ReadOnlyMemory<byte>, TimeSpan] => new ReadRejected(rejection.Reason, rejection.Detail),
        [WriteManyRequest many] => new WriteManyReply([.. many.Writes.Select(_ => rejection)]),
        [Bundle bundle] when Array.TrueForAll(bundle.Parts, static part => part.Writes is not null) =>
            new BundleReply([.. bundle.Parts.Select((part, i) => new PartAnswer(i, [.. part.Writes!.Select(_ => rejection)]))], null),
        _ => null,
    };

    private static long BytesOf(KeyValueEntry? entry) => entry is null ? 0 : entry.Key.Length + entry.Value.Length;

    private static CallLoad Of(WriteRequest write) =>
        new(CallKind.Write, OperationLimits.BytesOf(write.Operation), write.Timeout) { HasPriority = write.HasPriority };

    private static CallLoad Of(ReadRequest read) => new(CallKind.Read, read.Key.Length, read.Timeout) { HasPriority = read.HasPriority };

    private static CallLoad? Of(BundlePart part) => Sum(part.Writes, static write => Of(write)) ?? Sum(part.Reads, static read => Of(read));

    // A relay weighs requests that nobody has validated yet, so parts may be missing.
    private static CallLoad? Sum<T>(T[]? requests, Func<T, CallLoad?> weigh)
    {
        CallLoad? sum = null;
        foreach (var request in requests ?? [])
        {
            if (request is not null && weigh(request) is { } load)
            {
                sum = sum?.Add(load) ?? load;
            }
        }

        return sum;
    }

    private CallLoad Add(CallLoad other) => this with
    {
        RequestBytes = RequestBytes + other.RequestBytes,
        Count = Count + other.Count,
        HasPriority = HasPriority || other.HasPriority,
    };
}
