using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Routing;

namespace MultiDc.OrleansProviders.GlobalGrains;

/// <summary>
/// Scans for stored work that may have no owner: periodically, and whenever a silo comes, goes or is drained, or a restore ends. Streams
/// and deadlines use it.
/// </summary>
/// <param name="time">The silo's clock.</param>
/// <param name="period">The pause between two scans. After a failure, the pause is shorter.</param>
/// <param name="situation">Returns a text that includes <see cref="Describe"/>, or null while this silo must not scan.</param>
internal sealed class ScanLoop(TimeProvider time, TimeSpan period, Func<string?> situation)
{
    public static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(250);

    private const int LooksPerRequestCheck = 12;

    private static readonly TimeSpan FirstRetryPause = TimeSpan.FromSeconds(1);

    /// <summary>Scans once, and returns false if it has failed.</summary>
    public delegate Task<bool> Scanner(string situation, bool hasChanged);

    public required Scanner TryScan { get; init; }

    /// <summary>Called instead of a scan while this silo must not scan.</summary>
    public required Action OnOthersTurn { get; init; }

    /// <summary>If set, it is asked every few seconds whether to scan early.</summary>
    public Func<Task<bool>>? IsScanRequested { get; init; }

    /// <summary>Changes when grains may have lost their owners.</summary>
    /// <param name="view">The silo's view.</param>
    /// <param name="endedHolds">See <see cref="ApplicationWatch.EndedHolds"/>. A hold can come and go between two looks.</param>
    /// <param name="scanners">The leases of the silos that can scan.</param>
    public static string Describe(ApplicationView view, int endedHolds, IEnumerable<string> scanners)
    {
        var withdrawn = view.Silos.Values.Count(view.IsWithdrawn);

        // A status outlives its lease, so their number also reveals a silo that has come and gone between two looks.
        return $"{view.Revision} {view.Silos.Count} {view.Statuses.Count} {withdrawn} {endedHolds} {string.Join(' ', scanners)}";
    }

    public async Task RunAsync(CancellationToken stop)
    {
        RequestSpans.MarkAsUpkeep();
        string? scanned = null;
        var backoff = new Backoff(FirstRetryPause, period);
        while (!stop.IsCancellationRequested)
        {
            var current = situation();
            var pause = period;
            if (current is null)
            {
                OnOthersTurn();
            }
            else if (await TryScan(current, hasChanged: current != scanned))
            {
                backoff = new(FirstRetryPause, period);
            }
            else
            {
                pause = backoff.Next();
            }

            scanned = current;
            await WaitAsync(current, pause, stop);
        }
    }

    private async Task WaitAsync(string? current, TimeSpan pause, CancellationToken stop)
    {
        var beganAt = time.GetTimestamp();
        var isRequested = Task.FromResult(false);
        for (var looks = 1; situation() == current && time.GetElapsedTime(beganAt) < pause; looks++)
        {
            await Task.Delay(LookPause, time, stop);
            if (!isRequested.IsCompleted)
            {
                continue;
            }

            if (await isRequested)
            {
                return;
            }

            if (current is not null && IsScanRequested is not null && looks % LooksPerRequestCheck == 0)
            {
                isRequested = IsScanRequested();
            }
        }
    }
}
