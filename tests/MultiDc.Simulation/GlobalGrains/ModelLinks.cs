using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A silo's links to other relays. A link that is down refuses a call, or loses the call or its answer.</summary>
internal sealed class ModelLinks(GrainWorld world, ModelSilo silo) : IRelayLinks, IRelayListener
{
    private readonly string certificate = $"{silo}";

    public void Start()
    {
    }

    public SiloRecord Describe(string lease) =>
        new(lease, silo.Cluster.Name, silo.Address.ToParsableString(), Relay: $"{world.Silos.IndexOf(silo)}", certificate);

    public Task StopAsync() => silo.Clock.SleepAsync(1, 200);

    public async Task<Attempt> SendAsync(SiloRecord peer, FrameKind kind, RelayedCall call)
    {
        var target = world.Silos[int.Parse(peer.Relay)];
        if (!silo.Get<ApplicationWatch>().View.Silos.ContainsKey(peer.Id) || (IsDown(target) && !world.Random.OneIn(10)))
        {
            await silo.Clock.SleepAsync(0, 250);
            return new(null, $"{target} cannot be reached", IsUnreachable: true);
        }

        var answer = new TaskCompletionSource<Attempt?>();
        var remaining = call.Remaining;
        Transmit(target, () => world.Watch(AnswerAsync()));
        return await answer.Task.WaitAsync(remaining, silo.Clock)
            ?? throw new GlobalGrainOutcomeUnknownException(call.Target, "the link has ended");

        async Task AnswerAsync()
        {
            var attempt = await ReceiveAsync(target, kind, Copy(call).Begin(remaining, target.Clock, CancellationToken.None));
            world.Note(attempt.Response is null ? "RelayRefused" : "Relayed", call.Request, attempt.Refusal);
            Transmit(silo, () => answer.SetResult(attempt));
        }

        void Transmit(ModelSilo to, Action arrive)
        {
            if (IsDown(target))
            {
                silo.Clock.Post(world.Random.BetweenMilliseconds(1, 3_000), () => answer.SetResult(null));
            }
            else
            {
                to.Clock.Post(world.NextLatency(), arrive);
            }
        }
    }

    private static RelayedCall Copy(RelayedCall call) => new()
    {
        Target = call.Target,
        Interface = call.Interface,
        Options = call.Options,
        Request = call.Request,
        Context = call.Context,
        Version = call.Version,
        Successor = call.Successor,
    };

    private bool IsDown(ModelSilo target) => target.Clock.IsKilled
        || (target.Cluster != silo.Cluster && (world.Now < target.Cluster.CutUntil || world.Now < silo.Cluster.CutUntil));

    private async Task<Attempt> ReceiveAsync(ModelSilo target, FrameKind kind, RelayedCall call)
    {
        if (!target.Get<ApplicationWatch>().View.Certificates.Contains(certificate))
        {
            return Attempt.Refused("the caller's silo has no lease");
        }

        ModelCluster.Import(call.Context);
        var received = target.Get<CallReceiver>().ReceiveAsync(kind, call);
        return await received.FailureAsync() is { } failure ? new(Response.FromException(failure)) : await received;
    }
}
