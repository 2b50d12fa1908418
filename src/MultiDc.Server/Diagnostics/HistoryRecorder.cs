using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Control;
using MultiDc.Server.Serving;

namespace MultiDc.Server.Diagnostics;

/// <summary>Tells the journal what this silo knows anyway: its requests, and the answers to its pings. It calls nobody.</summary>
internal sealed partial class HistoryRecorder(
    SiloJournal journal, SiloMetrics requests, IDatacenterLinks links, TimeProvider time, ILogger<HistoryRecorder> logger) : IBackgroundJob
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    // One late ping is no outage.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    // A silo that starts is too busy for its own pings. A silence that lasts is noted afterwards, with its true beginning.
    private static readonly TimeSpan Starting = TimeSpan.FromSeconds(10);

    // A silo that starts learns of the datacenters that were added long ago.
    private static readonly TimeSpan Learning = TimeSpan.FromSeconds(30);

    private readonly long startedAt = time.GetTimestamp();
    private DatacenterId[] known = [];

    public TimeSpan? NextPause(Periods periods) => Period;

    public Task RunAsync(CancellationToken stoppingToken)
    {
        journal.Tick(requests.Reads.Read(), requests.Writes.Read(), requests.Errors);
        if (!known.SequenceEqual(links.Datacenters))
        {
            NoteDatacenters([.. links.Datacenters]);
        }

        foreach (var datacenter in known)
        {
            // Within one Orleans cluster nobody pings. There the collector listens.
            if (!links.TryGetLink(datacenter, out var link) || link is not RemoteClusterLink remote)
            {
                continue;
            }

            if (remote.Clients.Where(static gateway => gateway.IsUp).Min(static gateway => gateway.SinceAnswer) is { } ago)
            {
                journal.Hear(new(datacenter.Value), ago);
            }
            else if (time.GetElapsedTime(startedAt) >= Starting)
            {
                journal.Miss(new(datacenter.Value), Patience, remote.Trouble);
            }
        }

        return Task.CompletedTask;
    }

    public void LogFailure(Exception exception) => LogNotRecorded(logger, exception);

    private void NoteDatacenters(DatacenterId[] present)
    {
        if (known.Length > 0 && time.GetElapsedTime(startedAt) >= Learning)
        {
            foreach (var changed in present.Except(known).Concat(known.Except(present)))
            {
                journal.NoteChange(changed, $"datacenter {changed} was {(present.Contains(changed) ? "added" : "removed")}");
            }
        }

        known = present;
        journal.Forget(party => !present.Contains(new(party.Datacenter)));
    }

    [LoggerMessage(1500, LogLevel.Warning, "Cannot record the silo's history")]
    private static partial void LogNotRecorded(ILogger logger, Exception exception);
}
