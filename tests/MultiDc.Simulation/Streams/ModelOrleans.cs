using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.Simulation.Streams;

/// <summary>What a caller gets if its call certainly has not run, and if it may have run.</summary>
internal readonly record struct CallFailures<T>(T Refused, T Unknown);

/// <summary>
/// What global grains promise: leases, one claim for each grain, and calls that run at most once. A call can arrive long after its caller
/// has given up, even at a later owner. The world <c>grains</c> checks the product's code behind these promises.
/// </summary>
internal sealed class ModelOrleans(StreamWorld world)
{
    private static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ForwardingPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ClaimPause = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromHours(2);

    private readonly List<StreamProcess> leased = [];
    private string situation = "";

    /// <summary>The activations whose claims are in the store. Their leases may have ended.</summary>
    public Dictionary<GrainId, ClaimedActivation> Owners { get; } = [];

    public string? SituationOf(StreamProcess silo) => leased is [var first, ..] && first == silo ? situation : null;

    public void ChangeSituation() => situation = $"{world.NextNumber()}";

    public void KeepLease(StreamProcess silo, TimeSpan renewedAt)
    {
        var canRenew = silo.IsRunning && world.Now >= silo.Store.CutUntil;
        if (canRenew && silo.Lease == 0)
        {
            silo.Lease = world.NextNumber();
            leased.Add(silo);
            ChangeSituation();
        }
        else if (!canRenew && world.Now - renewedAt >= LeaseTime)
        {
            EndLease(silo);
        }

        if (silo.Lease != 0 || !silo.Clock.IsKilled)
        {
            var last = canRenew ? world.Now : renewedAt;
            world.Events.After(LeaseTime / 2, () => KeepLease(silo, last));
        }
    }

    public void EndLease(StreamProcess silo)
    {
        if (leased.Remove(silo))
        {
            world.Note("LeaseExpired", silo);
            silo.Lease = 0;
            ChangeSituation();
            DeactivateAll(silo, withinMilliseconds: world.Plan.HasZombies ? 6_000 : 100);
        }
    }

    public void DeactivateAll(StreamProcess silo, int withinMilliseconds)
    {
        foreach (var activation in Owners.Values.Where(one => one.Silo == silo))
        {
            silo.Clock.Post(world.Random.BetweenMilliseconds(0, withinMilliseconds), () => activation.Deactivate("it must leave its silo"));
        }
    }

    public Task<T> CallAsync<TGrain, T>(
        StreamProcess caller, GrainId grain, Func<TGrain, Task<T>> method, CallFailures<T> failures, TimeSpan? timeout = null)
        where TGrain : ClaimedActivation
    {
        var answer = ExpectAnswer(caller, failures.Unknown, timeout);
        var refuseAt = world.Now + (world.Plan.CallTimeout * 0.9);
        Leave(caller, Route);
        return answer.Task;

        void Route()
        {
            var owner = FindOrActivate(grain);
            if (owner is { HasStarted: false })
            {
                world.Events.After(ClaimPause, Route);
            }
            else if (owner is TGrain target)
            {
                Enter(target.Silo, () => world.Watch(ServeAsync(target)));
            }
            else
            {
                Forward();
            }
        }

        void Forward()
        {
            if (world.Now < refuseAt)
            {
                world.Events.After(ForwardingPause, Route);
            }
            else
            {
                Enter(caller, () => answer.TrySetResult(failures.Refused));
            }
        }

        async Task ServeAsync(TGrain target)
        {
            if (!target.TryBeginCall())
            {
                Forward();
                return;
            }

            world.Note(answer.Task.IsCompleted ? "LateCall" : "Call", target, caller);
            var result = await method(target);
            Send(target.Silo, caller, answer, target.HasClaim ? result : failures.Unknown);
            target.EndCall();
        }
    }

    public Task<DeliveryReply> DeliverAsync(StreamProcess caller, SubscriptionLedger subscription, Delivery delivery)
    {
        var unreachable = new DeliveryReply(DeliveryStatus.Unreachable);
        if (delivery.Subscriber.IsClient)
        {
            return CallClientAsync(caller, subscription, one => one.ReceiveAsync(subscription, delivery), unreachable, DeliveryTimeout);
        }

        // Orleans reports a timeout within a cluster, and the relay an unknown outcome.
        var unknown = world.Random.OneIn(2) ? unreachable : new(DeliveryStatus.Busy);
        return CallAsync<ApplicationGrain, DeliveryReply>(
            caller, subscription.Consumer, grain => grain.ReceiveAsync(subscription, delivery), new(unreachable, unknown), DeliveryTimeout);
    }

    public Task<DeliveryProgress> FindProgressAsync(StreamProcess caller, SubscriptionLedger subscription, long epoch)
    {
        if (subscription.Subscriber.IsClient)
        {
            return CallClientAsync(caller, subscription, client => client.FindProgressAsync(subscription, epoch), default, null);
        }

        return CallAsync<ApplicationGrain, DeliveryProgress>(
            caller, subscription.Consumer, grain => grain.Consumer.FindProgressAsync(subscription, epoch), default);
    }

    private static void Enter(StreamProcess process, Action arrive)
    {
        if (process.Network.NextDelay() is { } delay)
        {
            process.Clock.Post(delay, arrive);
        }
    }

    private Task<T> CallClientAsync<T>(
        StreamProcess caller, SubscriptionLedger subscription, Func<ModelConsumer, Task<T>> method, T unknown, TimeSpan? timeout)
    {
        var answer = ExpectAnswer(caller, unknown, timeout);
        if (world.Processes.Find(one => one.Client?.Id == subscription.Consumer) is { } process)
        {
            Leave(caller, () => Enter(process, () => world.Watch(ServeAsync(process))));
        }

        return answer.Task;

        async Task ServeAsync(StreamProcess target) => Send(target, caller, answer, await method(target.Client!));
    }

    private void Leave(StreamProcess process, Action travel)
    {
        if (process.Network.NextDelay() is { } delay)
        {
            world.Events.After(delay, travel);
        }
    }

    private void Send<T>(StreamProcess from, StreamProcess to, TaskCompletionSource<T> answer, T result) =>
        Leave(from, () => Enter(to, () => answer.TrySetResult(result)));

    private TaskCompletionSource<T> ExpectAnswer<T>(StreamProcess caller, T unknown, TimeSpan? timeout)
    {
        // A connection that breaks fails its calls before their timeout, which leaves time for a retry.
        var breaks = !world.Plan.IsCalm && !world.IsHealing && world.Random.OneIn(3);
        var answer = new TaskCompletionSource<T>();
        var failsAfter = breaks ? world.Random.BetweenMilliseconds(0, 1_500) : timeout ?? world.Plan.CallTimeout;
        caller.Clock.Post(failsAfter, () => answer.TrySetResult(unknown));
        return answer;
    }

    private ClaimedActivation? FindOrActivate(GrainId grain)
    {
        if (Owners.GetValueOrDefault(grain) is { HasClaim: true } owner)
        {
            return owner;
        }

        if (world.PickOrNull(leased.Where(one => one.IsRunning && !one.IsDrained && world.Now >= one.Store.CutUntil)) is not { } silo)
        {
            return null;
        }

        owner = grain.Type == StreamGrains.Type ? new ModelStream(world, silo, grain) : new ApplicationGrain(world, silo, grain);
        Owners[grain] = owner;
        if (world.FixedLatency is { } latency)
        {
            world.Events.After(2 * latency, Start);
        }
        else
        {
            Start();
        }

        return owner;

        void Start()
        {
            owner.HasStarted = true;
            owner.Start();
        }
    }
}
