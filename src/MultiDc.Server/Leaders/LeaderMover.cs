using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Diagnostics;
using MultiDc.Server.Replicas;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Leaders;

/// <summary>Carries out the <see cref="LeaderPlan"/> of the whole system, while this silo leads the ring's shard.</summary>
internal sealed partial class LeaderMover(
    IDatacenterLinks links, RingView view, ReplicaReports replicas, SiloAuthenticator gate, TimeProvider time, ILogger<LeaderMover> logger)
    : IBackgroundJob
{
    private const int MaxMovesOfRound = 256;
    private const int MovesAtOnce = 16;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly long startedAt = time.GetTimestamp();
    private Dictionary<DatacenterId, DatacenterReport> reports = [];
    private LeaderPlan plan = new();

    public TimeSpan? NextPause(Periods periods) => periods.LeaderCheck;

    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var ring = view.Ring;
        KeyspaceDescriptor[] free =
        [
            .. ring.Keyspaces.Where(one => one is { LeaderPolicy: LeaderPolicy.Auto or LeaderPolicy.Spread, FullDatacenters.Length: > 1 }
                && view.LeadersOf(one.Group).Count == 0),
        ];
        if (free.Length == 0 || !replicas.LeadsRing())
        {
            (plan, reports) = (new(), []);
            return;
        }

        var told = (await Task.WhenAll(links.Datacenters.Select(one => AskAsync(one, stoppingToken)))).OfType<Answer>().ToArray();
        reports = told.ToDictionary(static one => one.Datacenter, static one => one.Report);
        var moves = plan.Next(
            new(free, [.. reports.Keys], [.. FindLeaders()], [.. told.SelectMany(static one => one.Counts)], [.. FindTrips()])
            {
                Degraded = [.. reports.Keys.Where(one => reports[one].Silos.All(static silo => silo.RefusesLeaders))],
            },
            time.GetElapsedTime(startedAt));

        // In any order, so that leaders which cannot move do not use up every round.
        var begun = new List<LeaderMove>();
        foreach (var some in moves.Shuffle().Take(MaxMovesOfRound).Chunk(MovesAtOnce))
        {
            var answers = await Task.WhenAll(some.Select(move => CallAsync<IReplicaPeerGrain, bool>(
                move.Leader.Datacenter, move.Leader.ToString(), leader => leader.MoveLeaderAsync(move.To, gate.Own), stoppingToken)));
            begun.AddRange(some.Where((_, at) => answers[at]));
        }

        foreach (var (move, count) in begun.CountBy(static move => (move.Leader.Shard.Keyspace, move.To, move.Gathers)))
        {
            LogMoved(logger, move.Keyspace, count, move.To, move.Gathers ? "is best placed for its clients" : "has too few");
        }
    }

    public void LogFailure(Exception exception) => LogFailed(logger, exception);

    // After an election, the former leader may still believe that it leads.
    private IEnumerable<ReplicaAddress> FindLeaders() =>
        from datacenter in reports
        from silo in datacenter.Value.Silos
        from replica in silo.Replicas
        where (replica.Part & GroupPart.Leader) != 0
        orderby replica.Term descending
        group new ReplicaAddress(new(replica.Group, replica.Shard), datacenter.Key, replica.Ordinal) by (replica.Group, replica.Shard)
        into rivals
        select rivals.First();

    private IEnumerable<MeasuredTrip> FindTrips() =>
        from datacenter in reports
        from silo in datacenter.Value.Silos
        from distance in silo.LeastRoundTrips ?? []
        join other in links.Datacenters on distance.To equals RequestOrigin.Of(other)
        select new MeasuredTrip(datacenter.Key, other, distance.RoundTrip);

    private Task<Answer?> AskAsync(DatacenterId datacenter, CancellationToken stop) => CallAsync<IDatacenterReportGrain, Answer?>(
        datacenter, datacenter.Value, async grain =>
        {
            var before = reports.GetValueOrDefault(datacenter);
            var report = await grain.ReportAsync([.. (before?.Silos ?? []).Select(static silo => silo.Changes.Mark)], false, gate.Own);
            return report.Silos.IsEmpty ? null : new(datacenter, report.After(before), await grain.TakeOriginsAsync(gate.Own));
        }, stop);

    private async Task<T?> CallAsync<TGrain, T>(DatacenterId datacenter, string key, Func<TGrain, Task<T>> call, CancellationToken stop)
        where TGrain : class, IGrainWithStringKey
    {
        try
        {
            return links.TryGetLink(datacenter, out var link) && link.IsUp && link.TryGetGrain<TGrain>(key, out var grain)
                ? await call(grain).WaitAsync(Patience, time, stop)
                : default;
        }
        catch (Exception exception) when (!stop.IsCancellationRequested)
        {
            LogNoAnswer(logger, key, exception.Message);
            return default;
        }
    }

    [LoggerMessage(1790, LogLevel.Information, "Keyspace '{Keyspace}': moving {Count} of its leaders to {Datacenter}, which {Reason}")]
    private static partial void LogMoved(ILogger logger, string keyspace, int count, DatacenterId datacenter, string reason);

    [LoggerMessage(1791, LogLevel.Debug, "{Target} did not answer a call about leaders: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, string target, string reason);

    [LoggerMessage(1792, LogLevel.Warning, "Cannot look after the places of leaders")]
    private static partial void LogFailed(ILogger logger, Exception exception);

    private sealed record Answer(DatacenterId Datacenter, DatacenterReport Report, OriginCount[] Counts);
}
