using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Raft.Paxos;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Registers;

/// <summary>The loop of an acceptor: reads a key's row, lets <see cref="Acceptor"/> decide, writes, and only then answers.</summary>
internal sealed class AcceptorRequests
{
    // Each lost attempt means that another request for the key was served.
    private const int MaxAttempts = 16;

    private static readonly TimeSpan WaitForCheck = TimeSpan.FromSeconds(1);

    private readonly ReplicaActivation activation;
    private readonly RingView ring;
    private readonly AcceptorLinks links;
    private readonly TimeProvider time;
    private readonly AcceptorStore store;
    private (RunningReplica Opening, Task<string?> Verdict)? check;

    public AcceptorRequests(
        ReplicaActivation activation, SystemShards shards, RingView ring, AcceptorLinks links, TimeProvider time,
        ILogger<AcceptorRequests> logger)
    {
        (this.activation, this.ring, this.links, this.time) = (activation, ring, links, time);
        store = new(shards.Router, activation.Address.Seat());

        // At once, not at the first request: that may come when another datacenter is lost, and must not wait for it.
        var openingCheck = new OpeningCheck(activation.Address.Seat(), store, ring, links, time, logger);
        activation.Started += opening => check = (opening, CheckAsync(opening));

        async Task<string?> CheckAsync(RunningReplica opening)
        {
            _ = EndWritesAsync(opening);
            var refusal = await openingCheck.RunAsync(() => activation.Running == opening);
            if (refusal is null)
            {
                opening.ReportAsAcceptor();
            }

            return refusal;
        }
    }

    /// <summary>The replica's status, as that of an acceptor.</summary>
    public ReplicaStatus Describe(ReplicaStatus status) => check is not var (opening, verdict) || opening != activation.Running ? status
        : !verdict.IsCompletedSuccessfully ? status with { State = "presenting", Detail = "it compares its store with the other acceptors" }
        : verdict.Result is { } refusal ? status with { State = "refused", Detail = refusal }
        : status;

    public Task<AcceptorAnswer> AskAsync(ReadOnlyMemory<byte> key, byte[] bytes) => ServeAsync<AcceptorAnswer>(
        async () =>
        {
            var request = PaxosCodec.Decode<AcceptorRequest>(bytes);
            for (var attempt = 0; attempt < MaxAttempts; attempt++)
            {
                var (before, revision) = await CheckedAsync(() => store.ReadAsync(key));
                var (after, reply) = before.Handle(request);
                if ((ReferenceEquals(after, before) ? 0 : await CheckedAsync(() => store.TryWriteAsync(key, revision, after))) is { } count)
                {
                    NoteOwn(count);
                    return new(PaxosCodec.Encode(reply), count, null);
                }
            }

            throw new AcceptorUnavailableException("too many others ask about this key");
        },
        static problem => new(null, 0, problem));

    // It needs no check: after an outage, all acceptors wait for each other's word.
    public Task<ImmutableArray<long>> NoteAsync(ImmutableArray<long> writeCounts) => ServeAsync<ImmutableArray<long>>(
        () => activation.Running is null ? throw new AcceptorUnavailableException(activation.NotServed.Detail) : store.NoteAsync(
            OpeningCheck.Find(ring.Ring, activation.Address.Shard.Keyspace) is var (keyspace, _)
                ? [.. writeCounts.Zip(links.WriteCountsOf(keyspace), Math.Max)] : writeCounts),
        static _ => default);

    public Task<string?> SealAsync() => ServeAsync(
        () => CheckedAsync<string?>(async () =>
        {
            NoteOwn(await store.SealAsync());
            return null;
        }),
        static problem => problem);

    public Task<AcceptorRows> ReadRowsAsync(ReadOnlyMemory<byte>? after) =>
        ServeAsync(() => CheckedAsync(() => store.ReadRowsAsync(after)), static problem => new([], false, false, problem));

    private async Task EndWritesAsync(RunningReplica opening)
    {
        using var ended = new CancellationTokenSource();
        store.Ended = ended.Token;
        await opening.Pump.Completion;
        await ended.CancelAsync();
    }

    // The proposer may never get the answer, and a reader may still see the write.
    private void NoteOwn(long writeCount)
    {
        if (writeCount > 0 && OpeningCheck.Find(ring.Ring, activation.Address.Shard.Keyspace) is var (keyspace, self))
        {
            links.Note(keyspace, self, writeCount);
        }
    }

    // The router repeats a call if the store is opened again meanwhile. What it got then is of an opening that nobody has checked.
    private async Task<T> CheckedAsync<T>(Func<Task<T>> use)
    {
        if (check is not var (opening, verdict) || opening != activation.Running)
        {
            throw new AcceptorUnavailableException(activation.NotServed.Detail);
        }

        await ((Task)verdict).WaitAsync(WaitForCheck, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if ((verdict.IsCompletedSuccessfully ? verdict.Result : "it still compares its store with the other acceptors") is { } refusal)
        {
            throw new AcceptorUnavailableException(refusal);
        }

        var result = await use();
        return opening == activation.Running ? result : throw new AcceptorUnavailableException("its store was opened again");
    }

    private static async Task<T> ServeAsync<T>(Func<Task<T>> serve, Func<string, T> refuse)
    {
        try
        {
            return await serve();
        }
        catch (AcceptorUnavailableException exception)
        {
            return refuse(exception.Message);
        }
        catch (OperationCanceledException)
        {
            return refuse("its replica has stopped");
        }
    }
}
