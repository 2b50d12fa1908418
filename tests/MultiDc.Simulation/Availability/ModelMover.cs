using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Leaders;

namespace MultiDc.Simulation.Availability;

/// <summary>Imitates <see cref="LeaderMover"/> around the product's <see cref="LeaderPlan"/>. The idle shard stands for the ring.</summary>
internal sealed class ModelMover(AvailabilityWorld world, Silo silo)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private LeaderPlan plan = new();

    public void Start() => silo.Machine.Every(Periods.Default.LeaderCheck!.Value, () => world.Watch(RunAsync()));

    private static Report ReportOf(Silo peer) => new(
        peer.Datacenter,
        peer.Health.Report.Verdict is not null,
        [.. peer.Hosted.Where(static replica => replica.Status?.Role == RaftRole.Leader).Select(static replica => replica.Address)],
        peer.Requests.Origins.Take(),
        [
            .. from link in peer.Links.Direct
               where link.Distance is not null
               select new MeasuredTrip(peer.Datacenter, link.Datacenter, link.Distance!.Value),
        ]);

    private async Task RunAsync()
    {
        if (world.Idle.Leader?.Silo != silo || world.Data is { LeaderPolicy: LeaderPolicy.Stay } or { PreferredLeaders.IsEmpty: false })
        {
            plan = new();
            return;
        }

        var answers = await Task.WhenAll(world.Silos.Select(peer => CallAsync(peer, () => Task.FromResult(ReportOf(peer)))));
        var reports = answers.OfType<Report>().ToArray();
        var answering = reports.Select(static report => report.Datacenter).Distinct().ToArray();
        var round = new LeaderRound(
            [world.Data],
            answering,
            [.. reports.SelectMany(static report => report.Leaders).DistinctBy(static leader => leader.Shard)],
            [.. reports.SelectMany(static report => report.Counts)],
            [.. reports.SelectMany(static report => report.Trips)])
        {
            Degraded = [.. answering.Where(one => reports.All(report => report.Datacenter != one || report.RefusesLeaders))],
        };
        await Task.WhenAll(plan.Next(round, world.Now).Select(MoveAsync));
    }

    private Task<bool> MoveAsync(LeaderMove move)
    {
        world.Note("MovePlanned", move.Leader, move.To);
        var leader = world.Replicas[move.Leader.ToString()];
        return CallAsync(leader.Silo, () => leader.Running?.Pump.MoveLeaderAsync(move.To) ?? Task.FromResult(false));
    }

    private async Task<T?> CallAsync<T>(Silo peer, Func<Task<T>> serve)
    {
        try
        {
            return silo.Links.Direct[peer.Machine.Site].IsUp ? await silo.Transport.CallAsync(peer, serve, Patience) : default;
        }
        catch (Exception exception) when (exception is TimeoutException or IOException)
        {
            world.Note("MoverUnanswered", peer);
            return default;
        }
    }

    private sealed record Report(
        DatacenterId Datacenter, bool RefusesLeaders, ReplicaAddress[] Leaders, OriginCount[] Counts, MeasuredTrip[] Trips);
}
