using MultiDc.Grains;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using MultiDc.Storage;

namespace MultiDc.TestingHost.InMemory;

/// <summary>
/// One shard: its state machine, the clock of its leases, and its recent changes. It applies each command at once, as a leader would that
/// needs no other replica.
/// </summary>
internal sealed class MemoryShard : IDisposable
{
    // Timers accept no more than about 49 days.
    private static readonly TimeSpan LongestTimer = TimeSpan.FromDays(1);

    private readonly Lock gate = new();
    private readonly TimeProvider time;
    private readonly MemoryState state;
    private readonly KeyValueStateMachine machine;
    private readonly LeaseClock leases;
    private readonly ITimer timer;
    private readonly long startedAt;

    // On the real clock, like the client's timeouts, so that no write waits for the test's clock.
    private readonly WritePause pause = new(TimeProvider.System);
    private (SessionId Id, ulong Sequence) own;
    private bool isDisposed;

    public MemoryShard(KeyRange range, LogIndex first, TimeProvider time)
    {
        this.time = time;
        startedAt = time.GetTimestamp();
        First = new(first.Value);

        // A real log begins with the empty entry of its first leader.
        state = new(MemoryRows.Empty with { Applied = first.Value + 1 });
        machine = new(state, range);
        leases = new(time);
        History.BeginAt(first);
        History.Add([], state.Applied);
        timer = time.CreateTimer(
            static shard => ((MemoryShard)shard!).Run(static () => true), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The revision after which the log began.</summary>
    public Revision First { get; }

    public ChangeHistory History { get; private set; } = new();

    /// <summary>The bytes of all keys and values.</summary>
    public long Bytes => Run(() => machine.SizeChange.Bytes);

    // It stands still during a call.
    private ulong ClockMilliseconds { get; set; }

    /// <summary>Runs several calls as one: nobody else uses the shard meanwhile, and nothing expires.</summary>
    public T Hold<T>(Func<T> calls) => Run(calls);

    /// <summary>Forgets that the shard has committed an attempt. False if it has not.</summary>
    public bool TakeDecision(AttemptId attempt) => Run(() =>
    {
        if (machine.Open.FindDecision(attempt) is null)
        {
            return false;
        }

        Commit(new ForgetDecisionsCommand([attempt]));
        return true;
    });

    public ApplyResult Apply(KeyValueCommand command) =>
        Run(() => Commit(command is Server.StateMachine.WriteCommand ? command with { ClockMilliseconds = ClockMilliseconds } : command));

    /// <summary>Writes without a client, and whatever the keyspace's limits are, as the leader of another shard does.</summary>
    public WriteResult Write(WriteOperation operation) => Run(() =>
    {
        own = (own.Sequence == 0 ? Commit(OpenSessionCommand.Instance).Session!.Value : own.Id, own.Sequence + 1);
        return Apply(new Server.StateMachine.WriteCommand(own.Id, new(own.Sequence), operation)).Result;
    });

    public TReply Read<TReply>(Func<IReplicaState, ValueTask<TReply>> read) => Run(() => ResultOf(read(state)));

    /// <summary>Reads a page, or takes one step of a cut.</summary>
    public ScanReply Scan(ScanRequest request)
    {
        pause.Take(request);
        return Run(() =>
        {
            var reply = CutLook.IsLook(request)
                ? pause.AddTo(CutLook.Answer(request, state.Applied, machine.Open, machine.LastChange, History))
                : ResultOf(KeyValueReader.ScanAsync(state, request));
            return reply with { LastTransaction = new Revision(machine.LastTransaction.Value) };
        });
    }

    /// <summary>Completes when no cut pauses the writes of clients.</summary>
    public async Task WaitWhilePausedAsync()
    {
        while (pause.Left is { Ticks: > 0 } left)
        {
            await pause.Ended.WaitAsync(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public LeaseReply ReadLease(LeaseId lease) => Run(() =>
    {
        var status = ShardClock.Describe(lease, ClockMilliseconds) ?? ResultOf(KeyLeases.ReadAsync(state, lease, leases, time));
        return new LeaseReply(status, null) { Revision = new(state.Applied.Value) };
    });

    /// <summary>For a drop. If the keyspace is restored, the shard has its keys but no recent changes.</summary>
    public void EndWatches()
    {
        lock (gate)
        {
            History.Close();
            History = new();
            History.BeginAt(state.Applied);
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            timer.Dispose();
        }

        History.Close();
    }

    private static T ResultOf<T>(ValueTask<T> task)
    {
        Invariant.Require(task.IsCompleted, "rows in memory never make a caller wait");
        return task.GetAwaiter().GetResult();
    }

    // Expired leases and keys end before every call, so what a test sees does not depend on when the timer runs. The timer is for watchers.
    private T Run<T>(Func<T> act)
    {
        if (gate.IsHeldByCurrentThread)
        {
            return act();
        }

        lock (gate)
        {
            ClockMilliseconds = (ulong)time.GetElapsedTime(startedAt).TotalMilliseconds;
            while (leases.TakeDue(time.GetTimestamp(), long.MaxValue, 64) is { Count: > 0 } due)
            {
                Commit(new ExpireLeasesCommand([.. due]));
            }

            while (machine.FirstDeadline <= ClockMilliseconds)
            {
                Commit(new ExpireKeysCommand(ClockMilliseconds));
            }

            var result = act();
            TimeSpan?[] waits =
            [
                leases.NextEnd is { } end ? time.GetElapsedTime(time.GetTimestamp(), end) : null,
                machine.FirstDeadline is { } deadline ? TimeSpan.FromMilliseconds(deadline) - time.GetElapsedTime(startedAt) : null,
            ];
            if (!isDisposed && waits.Min() is { } left)
            {
                timer.Change(TimeSpan.FromTicks(Math.Clamp(left.Ticks, 1, LongestTimer.Ticks)), Timeout.InfiniteTimeSpan);
            }

            return result;
        }
    }

    private ApplyResult Commit(KeyValueCommand command)
    {
        var entry = new LogEntry(new(new(1), new(state.Applied.Value + 1)), EntryKind.Command, KeyValueCommandCodec.Encode(command));
        var result = ResultOf(machine.ApplyAsync([entry]))[0];
        leases.Take(false, machine.TakeLeaseChanges().Changes, time.GetTimestamp());
        History.Add(machine.Changes, state.Applied, machine.DeletesOfAbsentKeys);
        return result;
    }
}
