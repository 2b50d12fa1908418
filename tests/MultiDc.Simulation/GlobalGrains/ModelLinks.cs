using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Caching;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.GlobalGrains.Relay;
using Orleans.Serialization.Invocation;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>A silo's links to other relays. A link that is down refuses a call, or loses the call or its answer.</summary>
internal sealed class ModelLinks(GrainWorld world, ModelSilo silo) : IRelayLinks, IRelayListener
{
    private readonly string certificate = $"{silo}";
    private readonly Dictionary<string, ProbedLink> probed = [];

    public void Start()
    {
    }

    public SiloRecord Describe(string lease) =>
        new(lease, silo.Cluster.Name, silo.Address.ToParsableString(), Relay: $"{world.Silos.IndexOf(silo)}", certificate);

    public Task StopAsync() => silo.Clock.SleepAsync(1, 200);

    /// <summary>A link notices a refusal at once and silence after up to 3 s. An attempt to reconnect can hang for 10 s.</summary>
    public bool Probe(SiloRecord peer)
    {
        var target = SiloOf(peer);
        var isUp = !IsDown(silo, target) && world.Now >= target.Clock.PausedUntil;
        if (!probed.TryGetValue(peer.Id, out var link))
        {
            link = new(isUp, Answers: false, world.Now + (6 * world.NextLatency()));
        }
        else if (link.IsUp != isUp)
        {
            link = new(isUp, link.Answers, world.Now + world.Random.BetweenMilliseconds(0, isUp ? 10_000 : 2_500));
        }

        probed[peer.Id] = world.Now >= link.NoticedAt ? link with { Answers = isUp } : link;
        return probed[peer.Id].Answers;
    }

    public async Task<Attempt> SendAsync(SiloRecord peer, FrameKind kind, RelayedCall call)
    {
        var target = SiloOf(peer);
        var local = silo.Get<LocalSilo>();
        var detour = IsDown(silo, target) ? Reachability.FindDetour(local.State, peer, local.Random) : null;
        if (detour is not null)
        {
            world.Note("Detour", call.Request, SiloOf(detour));
        }

        if (!silo.Get<ApplicationWatch>().View.Silos.ContainsKey(peer.Id) || (IsRouteDown() && !world.Random.OneIn(10)))
        {
            await silo.Clock.SleepAsync(0, 250);
            return new(null, $"{target} cannot be reached", IsUnreachable: true);
        }

        var answer = new TaskCompletionSource<Attempt?>();
        var remaining = call.Remaining;
        var sent = Copy(call);
        Transmit(target, () => world.Watch(AnswerAsync()));
        try
        {
            return await answer.Task.WaitAsync(remaining, silo.Clock)
                ?? throw new GlobalGrainOutcomeUnknownException(call.Target, "the link has ended");
        }
        catch (TimeoutException) when (call.Request is ModelRequest { IsOneWay: true, HasRun: true })
        {
            world.Report("OneWayHasNoTimeout", $"{call.Request} has begun to run, but {silo} reports that it has failed");
            throw;
        }

        bool IsRouteDown() => detour is null ? IsDown(silo, target) : IsDown(silo, SiloOf(detour)) || IsDown(SiloOf(detour), target);

        async Task AnswerAsync()
        {
            var attempt = await ReceiveAsync(target, kind, sent.Begin(remaining, target.Clock, CancellationToken.None));
            var kindOfAnswer = call.Step is CacheStep.Renew or CacheStep.Revoke ? $"{call.Step}" : "Relayed";
            world.Note(attempt.Response is null ? "RelayRefused" : kindOfAnswer, call.Request, attempt.Refusal);
            Transmit(silo, () => answer.SetResult(attempt));
        }

        void Transmit(ModelSilo to, Action arrive)
        {
            if (IsRouteDown())
            {
                silo.Clock.Post(world.Random.BetweenMilliseconds(1, 3_000), () => answer.SetResult(null));
            }
            else
            {
                // A large message ahead of this one lets others overtake it, on the link in the opposite direction.
                var isLate = world.Plan is { HasCachedReads: true, Faults: not [] } && world.Random.OneIn(20);
                to.Clock.Post(isLate ? world.Random.BetweenMilliseconds(100, 2_500) : world.NextLatency(), arrive);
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
        Sender = call.Sender,
        Step = call.Step,
        Epoch = call.Epoch,
    };

    private ModelSilo SiloOf(SiloRecord record) => world.Silos[int.Parse(record.Relay)];

    private bool IsDown(ModelSilo from, ModelSilo to) => to.Clock.IsKilled || (to.Cluster != from.Cluster && IsCut(from, to));

    private bool IsCut(ModelSilo from, ModelSilo to) =>
        world.Now < to.Cluster.CutUntil || world.Now < from.Cluster.CutUntil || world.BrokenLinks.Exists(isBroken => isBroken(from, to));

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

    private sealed record ProbedLink(bool IsUp, bool Answers, TimeSpan NoticedAt);
}
