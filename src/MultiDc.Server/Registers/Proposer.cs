using System.Diagnostics.Metrics;
using MultiDc.Grains;
using MultiDc.Raft.Paxos;
using MultiDc.Ring;

namespace MultiDc.Server.Registers;

/// <summary>
/// This silo's proposer for all registers. One proposal for a key is under way at a time. What comes meanwhile goes together into the next.
/// </summary>
internal sealed class Proposer : IDisposable
{
    /// <summary>The greatest size of all requests in progress. Each counts at least <see cref="BytesOfRequest"/>.</summary>
    public const long MaxPendingBytes = 16L << 20;

    private const int BytesOfRequest = 4096;
    private const int BytesOfRead = BytesOfRequest + RegisterLimits.MaxValueBytes;
    private const int MaxChangesOfProposal = 32;
    private const long MaxReservedBytes = 16L << 20;

    private readonly Func<RingSnapshot> ring;
    private readonly TimeProvider time;
    private readonly TaskScheduler scheduler;
    private readonly KeyClaims claims;
    private readonly ProposerLoop loop;
    private readonly Meter meter;
    private readonly Counter<long> attempts;
    private readonly Lock gate = new();
    private readonly Dictionary<(string Group, string Key), List<Change>> queues = [];

    // What the last proposal for a key has decided, by the generation of the acceptors that have promised its next ballot.
    private readonly Dictionary<(ulong Generation, string Key), Decided> reserved = [];
    private long reservedBytes;
    private long pendingBytes;

    // The simulator brings a scheduler and random numbers of its own.
    public Proposer(
        Func<RingSnapshot> ring, IAcceptorLinks links, TimeProvider time, IMeterFactory? meters, TaskScheduler? scheduler = null,
        Random? random = null)
    {
        (this.ring, this.time, this.scheduler) = (ring, time, scheduler ?? TaskScheduler.Default);
        claims = new(time, random ?? Random.Shared);
        loop = new(links, claims, time);
        var options = new MeterOptions("MultiDc");
        meter = meters?.Create(options) ?? new Meter(options);
        attempts = meter.CreateCounter<long>("multidc.registers.attempts", "{attempt}", "Paxos attempts for registers, by outcome.");
        meter.CreateObservableGauge(
            "multidc.registers.pending", () => Volatile.Read(ref pendingBytes), "By", "Requests to registers that are in progress.");
    }

    // All members are guarded by the gate.
    private sealed class Change(WriteOperation operation)
    {
        public WriteOperation Operation => operation;

        public TaskCompletionSource<WriteResult> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>True once an accept has carried it.</summary>
        public bool MayHaveHappened { get; set; }

        public SortedDictionary<DatacenterId, string> Problems { get; } = [];
    }

    /// <summary>The keyspace of registers with this group name. Null if this silo knows none.</summary>
    public KeyspaceDescriptor? Find(string group) =>
        ring().TryGetKeyspace(Names.KeyspaceOf(group), out var keyspace) && keyspace.HasRegisters
            && keyspace.Group == group ? keyspace : null;

    /// <summary>Why <see cref="Find"/> has found nothing.</summary>
    public Rejected DescribeAbsence(string group) => ring().HasDropped(group)
        ? new(RejectionReason.UnknownKeyspace, $"keyspace '{Names.KeyspaceOf(group)}' was dropped")
        : new(RejectionReason.NotReady, $"this silo does not know the registers of keyspace '{Names.KeyspaceOf(group)}' yet");

    public async Task<ReadResult> ReadAsync(KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, DatacenterId local, TimeSpan timeout)
    {
        if (Admit(BytesOfRead) is { } full)
        {
            return new ReadRejected(full.Reason, full.Detail);
        }

        var (reading, startedAt) = (new Reading(keyspace.Datacenters.Length), time.GetTimestamp());
        var read = loop.RunAsync(keyspace, key, reading.Begin(), reading.Receive, static (_, _) => { });
        await ((Task)read).WaitAsync(timeout, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Interlocked.Add(ref pendingBytes, -BytesOfRead);
        if (read.IsCompleted && await read is Decided decided)
        {
            var value = RegisterValue.Decode(decided.State.Value, keyspace.FirstIndex);
            return new ReadServed(value.EntryOf(key), new(value.Revision), TimeSpan.Zero, local, ReadLevelKind.Linearizable);
        }

        // A proposal decides what the read could not. It also waits for a majority, and tells why there is none.
        return await WriteAsync(
            keyspace, new BatchOperation(key, [], [new GetOperation(key)], []), timeout - time.GetElapsedTime(startedAt)) switch
        {
            AppliedBatch got => new ReadServed(got.Results[0].Entry, got.Revision, TimeSpan.Zero, local, ReadLevelKind.Linearizable),
            Rejected rejected => new ReadRejected(rejected.Reason, rejected.Detail),
            var other => new ReadRejected(RejectionReason.Unavailable, ((Unknown)other).Detail),
        };
    }

    public async Task<WriteResult> WriteAsync(KeyspaceDescriptor keyspace, WriteOperation operation, TimeSpan timeout)
    {
        var (change, bytes) = (new Change(operation), BytesOfRequest + OperationLimits.BytesOf(operation));
        if (Admit(bytes) is { } full)
        {
            return full;
        }

        var name = (keyspace.Group, Convert.ToBase64String(operation.Key.Span));
        lock (gate)
        {
            if (queues.TryAdd(name, []))
            {
                _ = Task.Factory.StartNew(() => ProposeAllAsync(name, operation.Key), default, TaskCreationOptions.None, scheduler);
            }

            queues[name].Add(change);
        }

        using var deadline = time.CreateTimer(
            _ => GiveUp(name, change), null, timeout > TimeSpan.Zero ? timeout : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        var result = await change.Result.Task;
        Interlocked.Add(ref pendingBytes, -bytes);
        return result;
    }

    public void Dispose() => meter.Dispose();

    private void GiveUp((string Group, string Key) name, Change change)
    {
        lock (gate)
        {
            queues.GetValueOrDefault(name)?.Remove(change);
            var why = string.Concat(change.Problems.Select(static problem => $"; the acceptor in {problem.Key}: {problem.Value}"));
            Fail([change], new(RejectionReason.Unavailable, $"no majority of acceptors has decided in time{why}"));
        }
    }

    private async Task ProposeAllAsync((string Group, string Key) name, ReadOnlyMemory<byte> key)
    {
        while (TakeChanges(name) is { Length: > 0 } changes)
        {
            Rejected? failure;
            try
            {
                failure = await ProposeAsync(name, key, changes);
            }
            catch (Exception exception)
            {
                failure = new(RejectionReason.Unavailable, exception.Message);
            }

            lock (gate)
            {
                Fail(changes, failure ?? new(RejectionReason.Unavailable, "its time was over"));
            }
        }
    }

    // Returns why the changes have no result, unless their callers have given up.
    private async Task<Rejected?> ProposeAsync((string Group, string Key) name, ReadOnlyMemory<byte> key, Change[] changes)
    {
        var keyspace = Find(name.Group);
        var proposal = new Proposal<(Change Change, WriteResult Result)[]>(value => Apply(value, keyspace!.FirstIndex, changes));
        var (losses, greatest) = (0, default(Ballot));

        // After a rebuild, the next attempt goes to the new acceptors.
        for (var isFirst = true; keyspace is not null && !changes.All(static change => change.Result.Task.IsCompleted); isFirst = false)
        {
            var (count, held) = (keyspace.Datacenters.Length, isFirst ? TakeReservation((keyspace.AcceptorGeneration, name.Key)) : null);
            var first = held is null ? proposal.Begin(count, greatest = claims.NextBallot(losses, greatest)) : proposal.Begin(count, held);
            var step =
                await loop.RunAsync(keyspace, key, first, proposal.Receive, (datacenter, problem) => Note(changes, datacenter, problem));
            attempts.Add(
                1, new KeyValuePair<string, object?>("outcome", step is Decided ? "decided" : step is Lost ? "lost" : "undecidable"));
            switch (step)
            {
                case Decided decided:
                    Reserve((keyspace.AcceptorGeneration, name.Key), decided);
                    Array.ForEach(proposal.Result!, static one => one.Change.Result.TrySetResult(one.Result));
                    return null;
                case Undecidable:
                    return new(RejectionReason.Unavailable, $"more than {RegisterState.MaxRecent} other silos have written the key since");
                case Lost lost:
                    losses += held is null && lost.Rival != default ? 1 : 0;
                    greatest = lost.Rival > greatest ? lost.Rival : greatest;
                    await Task.Delay(claims.PauseAfter(lost, losses), time);
                    break;
            }

            keyspace = Find(name.Group);
        }

        return keyspace is null ? DescribeAbsence(name.Group) : null;
    }

    // A change whose caller has been told "rejected" must never get into an accept.
    private (ReadOnlyMemory<byte>, (Change, WriteResult)[]) Apply(ReadOnlyMemory<byte> value, ulong firstRevision, Change[] changes)
    {
        lock (gate)
        {
            var open = Array.FindAll(changes, static change => !change.Result.Task.IsCompleted);
            var (after, results) = RegisterValue.Change(value, firstRevision, Array.ConvertAll(open, static change => change.Operation));
            Array.ForEach(open, static change => change.MayHaveHappened = true);
            return (after, [.. open.Zip(results)]);
        }
    }

    private static void Fail(Change[] changes, Rejected failure) =>
        Array.ForEach(changes, change => change.Result.TrySetResult(change.MayHaveHappened ? new Unknown(failure.Detail) : failure));

    private void Note(Change[] changes, DatacenterId datacenter, string problem)
    {
        lock (gate)
        {
            Array.ForEach(changes, change => change.Problems[datacenter] = problem);
        }
    }

    private Change[] TakeChanges((string Group, string Key) name)
    {
        lock (gate)
        {
            Change[] changes = [.. queues[name].Take(MaxChangesOfProposal)];
            queues[name].RemoveRange(0, changes.Length);
            _ = changes.Length == 0 && queues.Remove(name);
            return changes;
        }
    }

    private Decided? TakeReservation((ulong Generation, string Key) name)
    {
        lock (gate)
        {
            var isHeld = reserved.Remove(name, out var held);
            reservedBytes -= isHeld ? BytesOfRequest + held!.State.Value.Length : 0;
            return held;
        }
    }

    // Without a reservation, a write only takes a second round trip.
    private void Reserve((ulong Generation, string Key) name, Decided decided)
    {
        lock (gate)
        {
            if (reservedBytes > MaxReservedBytes)
            {
                reserved.Clear();
                reservedBytes = 0;
            }

            reserved[name] = decided;
            reservedBytes += BytesOfRequest + decided.State.Value.Length;
        }
    }

    private Rejected? Admit(long bytes)
    {
        if (Interlocked.Add(ref pendingBytes, bytes) <= MaxPendingBytes)
        {
            return null;
        }

        Interlocked.Add(ref pendingBytes, -bytes);
        return new(RejectionReason.Overloaded, $"this silo has {MaxPendingBytes >> 20} MiB of requests to registers in progress");
    }
}
