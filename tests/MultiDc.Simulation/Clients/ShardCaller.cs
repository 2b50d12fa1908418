using MultiDc.Grains;
using MultiDc.Routing.Shards;
using MultiDc.Server.StateMachine;

namespace MultiDc.Simulation;

/// <summary>
/// How a client in one datacenter gets an answer, one request at a time: it finds the leader and retries as the shard router does, by the
/// router's own rules (<see cref="LeaderSearch"/>, <see cref="AttemptDecision"/>): the same session and sequence after Unknown, a deadline,
/// and Unknown never told as something else.
/// </summary>
internal sealed class ShardCaller(SimulatedWorld world, int number, int endpoint, DatacenterId nearest, TimeSpan patience, RunRandom random)
{
    // As in ShardRouterOptions and ShardRequest.
    private static readonly TimeSpan ReplyAllowance = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(100);

    // Shorter than in LocalFollowers, so that more reads meet faults.
    private static readonly TimeSpan TimeAvoided = TimeSpan.FromSeconds(2);

    private Request? current;
    private LeaderSearch search = null!;
    private IReadOnlyList<ReplicaPlace> asking = [];
    private ReplicaPlace? leaderSeen;
    private SessionId? session;
    private ulong lastSequence;
    private SessionSequence? sequence;
    private TimeSpan backoff;
    private bool hasReopened;
    private bool mayHaveHappened;
    private bool isOpeningSession;
    private int attempt;
    private int attempts;
    private bool isAnswered = true;
    private bool readsAtFollower;
    private TimeSpan avoidsFollowerUntil;

    /// <param name="Write">Null: a read.</param>
    /// <param name="Key">What is read.</param>
    /// <param name="MustSee">What was committed when the read began.</param>
    /// <param name="Wrote">Takes the outcome of a write.</param>
    /// <param name="Read">Takes what was read; null: the read failed.</param>
    private sealed record Request(WriteOperation? Write, byte[] Key, ulong MustSee, Action<WriteResult>? Wrote, Action<ReadServed?>? Read);

    public int Number => number;

    public int Endpoint => endpoint;

    public bool IsIdle => current is null;

    /// <summary>When the present request began, or the last one.</summary>
    public TimeSpan BeganAt { get; private set; }

    private TimeSpan Remaining => BeganAt + patience - world.Events.Now;

    public void Write(WriteOperation operation, Action<WriteResult> then) => Begin(new(operation, [], 0, then, null));

    /// <summary>Reads linearizably.</summary>
    /// <param name="key">What.</param>
    /// <param name="mustSee">What was committed when the read began.</param>
    /// <param name="then">Takes what was read; null: nobody served it.</param>
    public void Read(byte[] key, ulong mustSee, Action<ReadServed?> then) => Begin(new(null, key, mustSee, null, then));

    /// <summary>An answer has come, perhaps to an attempt that was given up.</summary>
    public void Take(int toAttempt, ClientReply reply)
    {
        if (toAttempt != attempt || isAnswered)
        {
            return;
        }

        isAnswered = true;
        if (current!.Write is null)
        {
            TakeRead(reply.Read!);
        }
        else if (isOpeningSession)
        {
            TakeSession(reply);
        }
        else
        {
            TakeOutcome(reply.Outcome!);
        }
    }

    public override string ToString() => $"client {number}";

    private void Begin(Request request)
    {
        Invariant.Require(current is null, "a client asks for one thing at a time");
        current = request;
        BeganAt = world.Events.Now;
        readsAtFollower = world.Plan.UsesFollowers && request.Write is null && BeganAt >= avoidsFollowerUntil;
        BeginSearch();
        (backoff, hasReopened, mayHaveHappened, sequence, attempts) = (MinBackoff, false, false, null, 0);
        Attempt();
    }

    private void BeginSearch()
    {
        asking = world.Places;
        search = new(asking, nearest, readsAtFollower ? null : leaderSeen, static _ => true);
    }

    private void Attempt()
    {
        attempt++;
        attempts++;
        isAnswered = false;
        isOpeningSession = current!.Write is not null && session is null;
        if (session is not null && current.Write is not null)
        {
            sequence ??= new(++lastSequence);
        }

        var mine = attempt;
        var to = world.ReplicaAt(search.Current);
        var asksFollower = world.Plan.UsesFollowers && current.Write is not null && !isOpeningSession
            && search.Current.Datacenter != nearest;
        if (asksFollower)
        {
            var follower = world.ReplicaAt(nearest);
            world.Network.Send(endpoint, follower.Number, new RequestParcel(world, this, attempt, follower)
            {
                Command = new WriteCommand(session!.Value, sequence!.Value, current.Write!),
                IsForFollower = true,
            });
        }

        world.Network.Send(endpoint, to.Number, new RequestParcel(world, this, attempt, to)
        {
            Command = current.Write is not { } write ? null
                : isOpeningSession ? OpenSessionCommand.Instance
                : new WriteCommand(session!.Value, sequence!.Value, write),
            Key = current.Key,
            MustSee = current.MustSee,
            IsForFollower = readsAtFollower,
            AwaitedIn = asksFollower ? nearest : null,
        });
        var wait = (Remaining < AttemptTimeout ? Remaining : AttemptTimeout) + ReplyAllowance;
        world.Events.After(wait, () => Take(mine, NoAnswer));
    }

    // A few seeds draw a group that commits so slowly that retries fill its log. The run could not finish unless its clients wait longer.
    private TimeSpan AttemptTimeout => world.Plan.Workload.AttemptTimeout * (world.Events.Now > 2 * world.Plan.SafetyPhase ? 10 : 1);

    private static ClientReply NoAnswer { get; } =
        new(new Unknown("the replica did not answer"), null, new ReadRejected(RejectionReason.Unavailable, "the replica did not answer"));

    private void TakeOutcome(WriteResult outcome)
    {
        var action = AttemptDecision.Decide(outcome, mayHaveHappened);
        mayHaveHappened |= outcome is Unknown;
        if (outcome is Rejected { Reason: RejectionReason.SessionExpired })
        {
            session = null;
        }

        if (action == AttemptAction.Return)
        {
            leaderSeen = search.Current;
            End(AttemptDecision.Conclude(outcome, mayHaveHappened));
        }
        else
        {
            PrepareNext(action, (outcome as Rejected)?.LeaderPlace, () => End(AttemptDecision.Conclude(outcome, mayHaveHappened)));
        }
    }

    private void TakeSession(ClientReply reply)
    {
        if (reply.Session is { } opened)
        {
            (session, lastSequence, sequence) = (opened, 0, null);
            Attempt();
            return;
        }

        // The write itself was not sent yet, whatever became of the session.
        var action = AttemptDecision.Decide(reply.Outcome!, mayHaveHappened: false);
        if (action == AttemptAction.Return)
        {
            End(AttemptDecision.Conclude(reply.Outcome!, mayHaveHappened: false));
        }
        else
        {
            var late = new Rejected(RejectionReason.Unavailable, "no session before the deadline");
            PrepareNext(action, (reply.Outcome as Rejected)?.LeaderPlace, () => End(late));
        }
    }

    private void TakeRead(ReadResult result)
    {
        switch (result)
        {
            case ReadServed served:
                leaderSeen = readsAtFollower ? leaderSeen : search.Current;
                End(served);
                break;
            case ReadRejected rejected when readsAtFollower:
                readsAtFollower = false;
                avoidsFollowerUntil = world.Events.Now + TimeAvoided;
                PrepareNext(AttemptAction.TryNext, rejected.LeaderPlace ?? leaderSeen, () => End((ReadServed?)null));
                break;
            case ReadRejected { Reason: RejectionReason.Overloaded } rejected:
                PrepareNext(AttemptAction.BackOff, rejected.LeaderPlace, () => End((ReadServed?)null));
                break;
            case ReadRejected rejected:
                world.RareEvents.HitIf(rejected.Detail == "this replica is no longer the leader", RareEvent.ReadLost);
                PrepareNext(AttemptAction.TryNext, rejected.LeaderPlace, () => End((ReadServed?)null));
                break;
        }
    }

    private void PrepareNext(AttemptAction action, ReplicaPlace? hint, Action giveUp)
    {
        world.RareEvents.HitIf(action == AttemptAction.BackOff, RareEvent.RequestOverloaded);
        var atOnce = action == AttemptAction.ReopenSession && !hasReopened;
        hasReopened |= action == AttemptAction.ReopenSession;
        if (action == AttemptAction.TryNext)
        {
            leaderSeen = leaderSeen == search.Current ? null : leaderSeen;
            atOnce = search.MoveNext(hint);
            if (!atOnce && !asking.SequenceEqual(world.Places))
            {
                // The places of a keyspace's replicas are for good; those of a group in here are not, and who is patient outlives them.
                BeginSearch();
            }
        }

        var pause = atOnce ? TimeSpan.Zero : backoff * (0.5 + random.NextFraction());
        if (!atOnce)
        {
            // A client that has waited long asks less often, or an outage of a minute would cost a thousand attempts.
            var longest = attempts > 30 ? 10 * MaxBackoff : MaxBackoff;
            backoff = backoff * 2 < longest ? backoff * 2 : longest;
        }

        if (pause >= Remaining)
        {
            giveUp();
        }
        else if (pause == TimeSpan.Zero)
        {
            Attempt();
        }
        else
        {
            world.Events.After(pause, Attempt);
        }
    }

    private void End(WriteResult outcome)
    {
        var ended = current!;
        world.Acknowledgements.Take(new(this, ended.Write!, session, sequence, outcome));
        switch (outcome)
        {
            case Applied:
                world.RareEvents.HitIf(mayHaveHappened, RareEvent.RetryAnsweredFromSession);
                break;
            case Unknown:
                world.RareEvents.Hit(RareEvent.OutcomeUnknown);
                break;
            case Rejected { Reason: RejectionReason.InvalidArgument or RejectionReason.WrongShard } rejected:
                world.Violations.Report("Client", $"{this} was answered with {rejected}");
                break;
            case Rejected when !Acknowledgement.IsDecided(outcome):
                world.RareEvents.Hit(RareEvent.WriteFailed);
                break;
        }

        current = null;
        ended.Wrote!(outcome);
    }

    private void End(ReadServed? served)
    {
        var ended = current!;
        current = null;
        ended.Read!(served);
    }
}
