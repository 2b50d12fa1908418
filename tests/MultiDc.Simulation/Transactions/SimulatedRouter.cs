using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;
using static MultiDc.Simulation.Transactions.TransactionRunPlan;

namespace MultiDc.Simulation.Transactions;

/// <summary>The router of a client or a silo. It keeps sessions, and repeats writes by <see cref="AttemptDecision"/>.</summary>
internal sealed class SimulatedRouter(ShardWorld world, int endpoint) : ITransactionCalls
{
    private readonly int[] leaders = [.. Enumerable.Repeat(endpoint % Datacenters, world.ShardCount)];
    private readonly Stack<ShardSession>[] idle =
        [.. Enumerable.Range(0, world.ShardCount).Select(static _ => new Stack<ShardSession>())];

    public KeyspaceDescriptor Keyspace => world.Locate(endpoint / Datacenters).Group;

    /// <summary>A fault keeps answers from the caller until this time.</summary>
    public TimeSpan AnswersWaitUntil { get; set; }

    private TimeSpan Now => world.Events.Now;

    private int OwnDatacenter => endpoint % Datacenters;

    public Task<WriteResult> WriteAsync(int shard, TransactionStep step, TimeSpan timeout)
    {
        var own = endpoint / Datacenters;
        var first = own - world.Locate(own).Number;
        var kind = step is PrepareOperation ? ProtocolStep.PrepareSent
            : step is AskOperation ? ProtocolStep.AskSent : ProtocolStep.FinishSent;
        return WriteAsync(
            first + shard, step, timeout,
            _ => world.Faults.Reached(kind, first + step.Attempt.Decider, step is AskOperation ? own : first + shard));
    }

    /// <summary>Makes a write, which is applied at most once.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="operation">What to do.</param>
    /// <param name="timeout">The caller's time limit.</param>
    /// <param name="sent">Hears of each copy that leaves.</param>
    /// <param name="dies">True if the caller dies after the first copy, and takes its session with it.</param>
    public async Task<WriteResult> WriteAsync(
        int shard, WriteOperation operation, TimeSpan timeout, Action<WriteCommand> sent, bool dies = false)
    {
        var end = Now + timeout;
        var session = idle[shard].TryPop(out var used) ? used : new();
        while (session.Id is null)
        {
            var reply = await SendAsync(shard, leaders[shard], "open a session", static (to, left) => to.OpenSessionAsync(left), end);
            if (reply?.Session is { } id)
            {
                session.Open(id, null);
            }
            else if (!await PrepareNextAsync(shard, (reply?.Outcome as Rejected)?.Reason, (reply?.Outcome as Rejected)?.LeaderPlace, end))
            {
                return new Rejected(RejectionReason.Unavailable, "cannot open a session");
            }
        }

        var command = new WriteCommand(session.Id.Value, session.NextSequence(), operation);
        var (mayHaveHappened, isAlone) = (false, operation is BatchOperation { SpansShards: true });
        while (true)
        {
            var mayWait = isAlone;
            var sending = world.UsesFollowers && !isAlone && operation is not TransactionStep && leaders[shard] != OwnDatacenter
                ? WriteAndAskFollowerAsync(shard, command, end)
                : SendAsync(shard, leaders[shard], command, (to, left) => to.WriteAsync(command, mayWait, left), end);
            sent(command);
            if (dies)
            {
                return new Unknown("the client has died");
            }

            world.Counts.HitIf(mayHaveHappened, TransactionEvent.CallRepeated);
            var outcome = await sending ?? new Unknown("no answer");
            var rejection = outcome as Rejected;
            mayHaveHappened |= outcome is Unknown;
            if (rejection is { MustWait: true } && !isAlone)
            {
                isAlone = true;
            }
            else if (AttemptDecision.Decide(outcome, mayHaveHappened) == AttemptAction.Return
                || !await PrepareNextAsync(shard, rejection?.Reason, rejection?.LeaderPlace, end))
            {
                idle[shard].Push(session);
                return AttemptDecision.Conclude(outcome, mayHaveHappened);
            }
        }
    }

    /// <summary>Reads at the leader. Null if it is not served in time.</summary>
    public async Task<T?> ReadAsync<T>(int shard, string what, Func<ShardProcess, TimeSpan, Task<T>> read, TimeSpan timeout)
        where T : class
    {
        for (var end = Now + timeout; ;)
        {
            var reply = await SendAsync(shard, leaders[shard], what, read, end);
            var rejection = (reply as ScanReply)?.Rejection ?? reply as ReadRejected;
            if (reply is not null && rejection is null)
            {
                return reply;
            }

            if (rejection?.Reason == RejectionReason.UnknownKeyspace
                || !await PrepareNextAsync(shard, rejection?.Reason, rejection?.LeaderPlace, end))
            {
                return null;
            }
        }
    }

    /// <summary>Makes one attempt. Null if there is no answer. The request may arrive even so, also after later ones.</summary>
    public async Task<T?> SendAsync<T>(int shard, int datacenter, object what, Func<ShardProcess, TimeSpan, Task<T>> serve, TimeSpan end)
        where T : class
    {
        var timeout = new TimeSpan(Math.Clamp((end - Now).Ticks, TimeSpan.TicksPerMillisecond, world.Plan.AttemptTimeout.Ticks));
        if (world.Faults.TryBreakCall(Send))
        {
            await world.DelayAsync(world.Random.Between(TimeSpan.Zero, timeout / world.Random.PickOf(1, 10, 100)));
            return null;
        }

        var reply = await Send();
        if (AnswersWaitUntil > Now)
        {
            await world.DelayAsync(AnswersWaitUntil - Now);
        }

        return reply;

        Task<T?> Send() => world.CallAsync(endpoint, world.ReplicaAt(shard, datacenter), what, to => serve(to, 0.9 * timeout), timeout);
    }

    private async Task<WriteResult?> WriteAndAskFollowerAsync(int shard, WriteCommand command, TimeSpan end)
    {
        var own = ShardWorld.Places[OwnDatacenter];
        var fromLeader = SendAsync(shard, leaders[shard], command, (to, left) => to.WriteAndOfferAsync(command, own, left), end);
        var fromFollower = SendAsync(shard, OwnDatacenter, "an outcome", (to, left) => to.AwaitOutcomeAsync(command, left / 2), end);
        if (await Task.WhenAny(fromLeader, fromFollower) == fromFollower
            && await fromFollower is { } outcome && AttemptDecision.IsRecorded(outcome))
        {
            world.Counts.Hit("ConfirmedByFollower");
            return outcome;
        }

        return await fromLeader;
    }

    // False if the time is up.
    private async Task<bool> PrepareNextAsync(int shard, RejectionReason? reason, ReplicaPlace? leader, TimeSpan end)
    {
        if (reason != RejectionReason.Overloaded)
        {
            leaders[shard] = leader is { } known ? Array.IndexOf(ShardWorld.Places, known.Datacenter)
                : (leaders[shard] + world.Random.Next(1, Datacenters)) % Datacenters;
        }

        await world.DelayAsync(world.Random.BetweenMilliseconds(0, leader is null ? 150 : 20));
        return Now < end;
    }
}
