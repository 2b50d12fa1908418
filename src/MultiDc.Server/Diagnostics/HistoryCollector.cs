using MultiDc.Routing.Links;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Diagnostics;

/// <summary>
/// Copies what is new in the journals of all silos. It asks no replica, and needs no quorum. It also notes who does not answer: single
/// silos, and datacenters in this Orleans cluster, which nobody pings.
/// </summary>
internal sealed partial class HistoryCollector(
    IDatacenterLinks links, SiloAuthenticator gate, SiloJournal journal, TimeProvider time, ILogger<HistoryCollector> logger)
{
    public const long CatchUpWatchMs = 600_000;

    private const long CloseWatchMs = 60_000;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CallPatience = TimeSpan.FromSeconds(1.5);

    // One answer may be late.
    private static readonly TimeSpan SilencePatience = 2 * Period;
    private static readonly TimeSpan SizesWanted = TimeSpan.FromSeconds(15);

    private readonly long startedAt = time.GetTimestamp();
    private readonly DowntimeRecorder downtimes = new(journal);
    private long sizesWantedUntilMs;
    private volatile bool hasSeenAllServe;

    public HistoryArchive Archive { get; } = new(time);

    /// <summary>True while somebody is back, and the moment at which he has caught up is worth a look each second.</summary>
    public bool AwaitsCatchingUp => CatchingUp.Any(incident => incident.Back is { } back && IsRecent(back, CatchUpWatchMs));

    /// <summary>See <see cref="SiloJournal.IsAfterStall"/>.</summary>
    public bool IsAfterStall => journal.IsAfterStall();

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long UptimeMs => (long)time.GetElapsedTime(startedAt).TotalMilliseconds;

    // Also while nobody watches. Only shards that were seen to serve can be seen to stop.
    private bool MaySeeDowntime => downtimes.IsDown || (!hasSeenAllServe && UptimeMs < CloseWatchMs)
        || Archive.Story.Incidents.Any(incident => incident.Back is null && IsRecent(incident.LastHeard, CloseWatchMs));

    // A console that has started much later cannot tell when it happened.
    private IEnumerable<SystemIncident> CatchingUp => Archive.Story.Incidents
        .Where(incident => incident is { CaughtUp: null, HasLeft: false } && incident.Back > NowMs - UptimeMs - 30_000);

    /// <summary>Lets the leaders count the bytes of their shards for a while. Each does that once, and not in an outage.</summary>
    public void WantSizes(SystemPicture picture)
    {
        if (picture.Table.IsWhole)
        {
            Volatile.Write(ref sizesWantedUntilMs, UptimeMs + (long)SizesWanted.TotalMilliseconds);
        }
    }

    /// <summary>When anybody has last heard a datacenter that is silent. Null if that is not known.</summary>
    public long? FindLastHeard(DatacenterId datacenter) =>
        Archive.Story.Incidents.FirstOrDefault(one => one.Back is null && one.Party == new HistoryParty(datacenter.Value))?.LastHeard
        ?? (journal.ListHeard().TryGetValue(new(datacenter.Value), out var at) ? at : null);

    /// <summary>Notes downtimes and who has caught up, and forgets the silos that nobody needs any more.</summary>
    public void Learn(SystemPicture picture)
    {
        if (!picture.Table.IsWhole)
        {
            Volatile.Write(ref sizesWantedUntilMs, 0);
        }

        if (picture.Ring.Version != default)
        {
            hasSeenAllServe |= picture.Table.Unavailable == 0;
            Archive.LearnShardCount(picture.Shards.Count);
            downtimes.Learn(picture);
        }

        var at = picture.At.ToUnixTimeMilliseconds();
        foreach (var incident in CatchingUp.DistinctBy(static one => one.Party).Where(one => one.HasCaughtUp(picture)))
        {
            journal.NoteCaughtUp(incident.Party, at);
        }

        var heard = journal.ListHeard();
        journal.Forget(party => party.Silo is not null && heard.GetValueOrDefault(party, at) < at && picture.GoesOnWellWithout(party));
        CopyOwn();
    }

    /// <summary>Collects until it is stopped.</summary>
    /// <param name="look">Has the replicas looked at.</param>
    /// <param name="stoppingToken">Stops it.</param>
    public async Task RunAsync(Action look, CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            var (returned, askedAt) = (journal.NextReturn, NowMs);
            try
            {
                await Task.WhenAll(links.Datacenters.Select(datacenter => AskAsync(datacenter, stoppingToken)));
                CopyOwn();
                var heard = journal.ListHeard();
                Archive.EndRound(askedAt, party => IsAwaited(party, heard, askedAt));
                if (AwaitsCatchingUp || MaySeeDowntime)
                {
                    look();
                }
            }
            catch (Exception exception)
            {
                LogNotCollected(logger, exception);
            }

            await returned.WaitAsync(Period, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // A time from a clock that was ahead must not stay recent until this clock reaches it.
    private bool IsRecent(long atMs, long limitMs) => Math.Abs(NowMs - atMs) < limitMs;

    // A silo that this one does not know is not awaited any more when its datacenter answers.
    private bool IsAwaited(HistoryParty party, IReadOnlyDictionary<HistoryParty, long> heard, long askedAtMs) =>
        links.Datacenters.Contains(new(party.Datacenter)) && (heard.TryGetValue(party, out var at) ? at < askedAtMs
            : !heard.Any(one => one.Key.Datacenter == party.Datacenter && one.Value >= askedAtMs));

    private void CopyOwn() => Archive.Add(journal.Self.Datacenter, journal.Since(Archive.MarksOf(journal.Self.Datacenter)));

    private async Task AskAsync(DatacenterId datacenter, CancellationToken stoppingToken)
    {
        if (!links.TryGetLink(datacenter, out var link))
        {
            return;
        }

        var history = await TryAskAsync(link, stoppingToken) ?? new([], []);
        foreach (var silo in history.Silos)
        {
            Archive.Add(datacenter.Value, silo);
        }

        var answering = history.Silos.Select(static silo => silo.Silo).Concat(history.Unasked).ToHashSet();
        var isJudgedHere = link is not RemoteClusterLink && datacenter != links.Local;
        if (answering.Count == 0)
        {
            if (isJudgedHere)
            {
                journal.Miss(new(datacenter.Value), SilencePatience, "none of its silos answers");
            }

            return;
        }

        if (isJudgedHere)
        {
            journal.Hear(new(datacenter.Value));
        }

        foreach (var silo in answering)
        {
            journal.Hear(new(datacenter.Value, silo));
        }

        foreach (var party in journal.ListHeard().Keys)
        {
            if (party.Datacenter == datacenter.Value && party.Silo is { } silo && !answering.Contains(silo))
            {
                journal.Miss(party, SilencePatience, null);
            }
        }
    }

    private async Task<DatacenterHistory?> TryAskAsync(IDatacenterLink link, CancellationToken stoppingToken)
    {
        var name = link.Datacenter.Value;
        try
        {
            return link.IsUp && link.TryGetGrain<IDatacenterReportGrain>(name, out var grain)
                ? await grain.TellHistoryAsync(Archive.MarksOf(name), UptimeMs < Volatile.Read(ref sizesWantedUntilMs), gate.Own)
                    .WaitAsync(CallPatience, time, stoppingToken)
                : null;
        }
        catch (Exception exception)
        {
            LogNotTold(logger, link.Datacenter, exception.Message);
            return null;
        }
    }

    [LoggerMessage(1501, LogLevel.Debug, "Datacenter {Datacenter} did not tell its history: {Reason}")]
    private static partial void LogNotTold(ILogger logger, DatacenterId datacenter, string reason);

    [LoggerMessage(1502, LogLevel.Warning, "Cannot collect the history of the silos")]
    private static partial void LogNotCollected(ILogger logger, Exception exception);
}
