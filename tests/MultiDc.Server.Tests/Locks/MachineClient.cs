using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;
using MultiDc.Testing.Time;
using MultiDc.TestingHost.InMemory;

namespace MultiDc.Server.Tests.Locks;

/// <summary>What becomes of a write.</summary>
internal enum WriteFate
{
    Answered,

    /// <summary>It is done, and nobody hears of it.</summary>
    AnswerLost,

    /// <summary>It never arrives.</summary>
    RequestLost,

    /// <summary>The leader logs a batch with a <see cref="NewLease"/> without its grant.</summary>
    LeaseNotFound,
}

/// <summary>A system in memory with one shard, which tests drive step by step, and look into. Several clients may share it.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "It holds nothing but timers of the test's clock.")]
internal sealed class MachineShard
{
    /// <summary>How far the clock goes in one step.</summary>
    public static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    private readonly FakeTimeProvider time;
    private readonly MemoryShard shard;
    private TaskCompletionSource news = new();
    private Revision told;

    public MachineShard(FakeTimeProvider time)
    {
        this.time = time;
        var system = new MemorySystem(time).WithDefaultKeyspace(1);
        Memory = new(system, null);
        shard = system.Find(new("default", 0))!.Value.Shard;
    }

    public InMemoryMultiDc Memory { get; }

    public List<WriteOperation> Done { get; } = [];

    /// <summary>Completed when something was applied after this was asked for.</summary>
    public Task News => Volatile.Read(ref news).Task;

    public WriteResult Write(WriteOperation operation)
    {
        var result = shard.Write(Server.Serving.ClientRequests.WithGrant(operation));
        Note(operation);
        return result;
    }

    /// <summary>Remembers a write that was made, and wakes the watches.</summary>
    public void Note(WriteOperation operation)
    {
        lock (Done)
        {
            Done.Add(operation);
        }

        Tell();
    }

    public HistoryPage Changes(WatchFilter filter, Revision after) => shard.History.Read(filter, after, int.MaxValue);

    /// <summary>The rows of the state, except those of sessions.</summary>
    public int CountRows() => shard.Read<int>(static async state =>
    {
        using var view = state.OpenView();
        return await view.ScanAsync(ReadOnlyMemory<byte>.Empty, null).CountAsync()
            - await view.ScanAsync(StateRows.FirstSession, StateRows.AfterSessions).CountAsync();
    });

    public KeyValueEntry? Read(ReadOnlyMemory<byte> key) => ReadServed(key).Entry;

    public ReadServed ReadServed(ReadOnlyMemory<byte> key) =>
        shard.Read<ReadServed>(async state => new(await KeyValueReader.GetAsync(state, key), new(state.Applied.Value)));

    public ScanReply Scan(ScanRequest request) => shard.Read(state => KeyValueReader.ScanAsync(state, request));

    /// <summary>Lets time pass for the shard and all that have its clock.</summary>
    /// <param name="span">How much.</param>
    /// <param name="others">What else happens in each step, before watches hear of leases that have ended.</param>
    public void Pass(TimeSpan span, Action? others = null) => time.Pass(span, Step, () =>
    {
        others?.Invoke();
        if (shard.History.UpTo != told)
        {
            Tell();
        }
    });

    /// <summary>Lets time pass until the task is complete.</summary>
    public async Task<T> DriveAsync<T>(Task<T> task)
    {
        for (var i = 0; i < 1000 && !task.IsCompleted; i++)
        {
            Pass(Step);
        }

        Assert.True(task.IsCompleted, "it does not come");
        return await task;
    }

    private void Tell()
    {
        told = shard.History.UpTo;
        Interlocked.Exchange(ref news, new()).SetResult();
    }
}

/// <summary>
/// The client in memory, with watches that go on within the step that wakes them. The real ones go by way of the thread pool, so the
/// test's clock would run away from them.
/// </summary>
internal sealed class MachineClient : FaultyClient, IMultiDcClient, IBindableClient
{
    private readonly MachineShard shard;

    public MachineClient(MachineShard shard)
        : this(shard, new())
    {
    }

    private MachineClient(MachineShard shard, ClientFaults faults)
        : base(shard.Memory, faults)
    {
        this.shard = shard;
        faults.OnWrite = (_, operation) => WriteFault.Custom(send => RunAsync(operation, send));
        faults.OnRead = (_, _) =>
        {
            Reads++;
            return null;
        };
    }

    public Func<WriteOperation, WriteFate> Fate { get; set; } = static _ => WriteFate.Answered;

    /// <summary>What the answer to a write that is done waits for.</summary>
    public Func<WriteOperation, Task> Way { get; set; } = static _ => Task.CompletedTask;

    /// <summary>What watches end with; null: they are served.</summary>
    public Exception? WatchProblem { get; set; }

    /// <summary>How many reads were asked for.</summary>
    public int Reads { get; private set; }

    public int LinearizableReads { get; private set; }

    /// <summary>False as for a client that the application implements.</summary>
    public bool GrantsLeasesInBatches { get; set; } = true;

    /// <summary>True if the local replica is so far behind that it has no keys.</summary>
    public bool HasEmptyReplica { get; set; }

    IMultiDcClient IBindableClient.BindToFirstKeyspace() => this;

    public override Task<ReadResult> GetAsync(
        string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        LinearizableReads += level == ReadLevel.Linearizable ? 1 : 0;
        return HasEmptyReplica && level.Minimum is not null
            ? Task.FromResult<ReadResult>(new ReadServed(null, new(1)))
            : base.GetAsync(keyspace, key, level, timeout, cancellationToken);
    }

    public new async IAsyncEnumerable<WatchBatch> WatchAsync(
        string keyspace, WatchFilter filter, WatchStart start = default, TimeSpan? timeout = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var after = start.Revision!.Value;
        while (WatchProblem is null)
        {
            var news = shard.News;
            var page = shard.Changes(filter, after);
            foreach (var (revision, events) in page.Revisions)
            {
                yield return new(new("default", 0), revision, events, WatchToken.OfShard("default", 1, 0, revision));
            }

            after = page.UpTo;
            if (page.Revisions.Count == 0)
            {
                await news.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }

        throw WatchProblem;
    }

    private async Task<WriteResult> RunAsync(WriteOperation operation, Func<Task<WriteResult>> send)
    {
        var fate = Fate(operation);
        if (fate == WriteFate.LeaseNotFound)
        {
            return new Rejected(RejectionReason.LeaseNotFound, "no such lease");
        }

        var result = fate == WriteFate.RequestLost ? null : await send().ConfigureAwait(false);
        if (result is not (null or Rejected { Reason: RejectionReason.InvalidArgument }))
        {
            shard.Note(operation);
        }

        await Way(operation).ConfigureAwait(false);
        return fate == WriteFate.Answered ? result! : new Unknown("no answer");
    }
}
