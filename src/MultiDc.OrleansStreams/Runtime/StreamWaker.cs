using MultiDc.Client;
using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.GlobalGrains;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Runtime;

/// <summary>
/// Activates the streams that have work but may have no owner. One silo scans their marks and the outboxes periodically, and whenever a
/// silo comes, goes or is drained, or a restore ends. Ordinary delivery does not depend on it.
/// </summary>
/// <param name="keyspace">Where the marks are.</param>
/// <param name="caller">Calls the streams.</param>
/// <param name="provider">The provider whose streams it wakes.</param>
/// <param name="situation">Returns <see cref="SituationOf"/> for this silo's current view.</param>
internal sealed class StreamWaker(StreamKeyspace keyspace, StreamCaller caller, ProviderContext provider, Func<string?> situation)
{
    private const int CallsAtOnce = 256;
    private const int AbsentStreamsPerScan = 1000;
    private const long LastMinute = 9_999_999_999;

    private string? lastAbsent;
    private Revision? lastRequest;
    private string? failure;

    private StreamKeys Keys => keyspace.Keys;

    /// <summary>Changes when streams may have lost their owners. Null unless it is the turn of the silo with this lease to scan.</summary>
    /// <param name="view">The silo's view.</param>
    /// <param name="endedHolds">See <see cref="ApplicationWatch.EndedHolds"/>. A hold can come and go between two looks.</param>
    /// <param name="lease">The silo's lease.</param>
    /// <param name="provider">The name of the provider.</param>
    public static string? SituationOf(ApplicationView view, int endedHolds, string? lease, string provider)
    {
        // A withdrawn silo comes last, because it may be unable to reach the streams' new owners.
        string[] silos =
        [
            .. view.Silos.Values.Where(silo => view.ClassesOf(silo)?.Streams?.Contains(provider) == true)
                .OrderBy(view.IsWithdrawn).ThenBy(static silo => silo.Id, StringComparer.Ordinal).Select(static silo => silo.Id),
        ];
        return silos is [var first, ..] && first == lease ? ScanLoop.Describe(view, endedHolds, silos) : null;
    }

    /// <summary>Activates a stream again that has left this silo with work, as in a drain. If that fails, the next scan does it.</summary>
    public void WakeSuccessor(StreamName stream, Task deactivated) => caller.Transport.Detach(async () =>
    {
        await deactivated;
        await Task.Delay(ScanLoop.LookPause, provider.Time);
        await caller.CallAsync(stream, new StreamRequest.Wake(HaveSilosChanged: false));
    });

    public Task RunAsync(CancellationToken stop) => new ScanLoop(provider.Time, provider.Options.ScanPeriod, situation)
    {
        TryScan = (current, haveSilosChanged) => TryScanAsync(current, haveSilosChanged, stop),
        OnOthersTurn = () => provider.StreamsWithAbsentSubscribers = 0,
        IsScanRequested = IsScanRequestedAsync,
    }.RunAsync(stop);

    private async Task<bool> IsScanRequestedAsync()
    {
        try
        {
            var former = lastRequest;
            lastRequest = (await keyspace.Queued.GetEntryAsync(Keys.ScanRequest))?.ModifyRevision;
            return lastRequest is not null && lastRequest != former;
        }
        catch (MultiDcException)
        {
            // The periodic scan reports an outage that lasts.
            return false;
        }
    }

    private async Task<bool> TryScanAsync(string current, bool haveSilosChanged, CancellationToken stop)
    {
        failure = null;
        var running = new List<Task>();
        try
        {
            await foreach (var call in FindWorkAsync(haveSilosChanged))
            {
                running.Add(CallAsync(call));
                if (!await TryWaitForCallsAsync(running, CallsAtOnce - 1, current, stop))
                {
                    return true;
                }
            }

            await TryWaitForCallsAsync(running, 0, current, stop);
            var absent = KeyInterval.OfPrefix(Keys.MarksAt(provider.Name, DueMinutes.AbsentSubscriber));
            provider.StreamsWithAbsentSubscribers = await keyspace.Client.CountAsync(keyspace.Name, absent, null, stop);
        }
        catch (Exception exception) when (!stop.IsCancellationRequested)
        {
            failure = exception.Message;
        }

        if (failure is { } reason)
        {
            provider.Logger.ScanFailed(provider.Name, reason);
        }

        return failure is null;
    }

    // False if the scan must start again, because the streams of a silo that was lost meanwhile are more urgent.
    private async Task<bool> TryWaitForCallsAsync(List<Task> running, int most, string current, CancellationToken stop)
    {
        while (running.Count > most)
        {
            await Task.WhenAny([.. running, Task.Delay(ScanLoop.LookPause, provider.Time, stop)]);
            running.RemoveAll(static call => call.IsCompleted);
            if (stop.IsCancellationRequested || situation() != current)
            {
                return false;
            }
        }

        return true;
    }

    private async Task CallAsync(Func<Task<StreamReply>> call)
    {
        try
        {
            if (await call() is { Status: not (ReplyStatus.Done or ReplyStatus.Full) } reply)
            {
                failure = reply.Detail;
            }
        }
        catch (Exception exception)
        {
            failure = exception.Message;
        }
    }

    private async IAsyncEnumerable<Func<Task<StreamReply>>> FindWorkAsync(bool haveSilosChanged)
    {
        await foreach (var mark in ScanMarksAsync(DueMinutes.Now, DueMinutes.Now + 1))
        {
            yield return () => WakeAsync(mark, haveSilosChanged);
        }

        string? outbox = null;
        await foreach (var key in keyspace.ScanKeysAsync(KeyInterval.OfPrefix(Keys.AllOutboxes(provider.Name))).Select(StoredValue.KeyOf))
        {
            if (outbox is null || !key.StartsWith(outbox, StringComparison.Ordinal))
            {
                var prefix = outbox = key[..(key.LastIndexOf('/') + 1)];
                yield return () => CollectAsync(KeyInterval.Between(key, prefix + '~'));
            }
        }

        // A mark beyond the retention was written with a wrong clock.
        var now = DueMinutes.Of(provider.Time.GetUtcNow().ToUnixTimeMilliseconds());
        var latest = now + (long)provider.Options.Retention.TotalMinutes + TimeSpan.MinutesPerDay;
        var others = ScanAbsentAsync(haveSilosChanged).Concat(ScanMarksAsync(DueMinutes.First, now + 1))
            .Concat(ScanMarksAsync(latest, LastMinute).Take(AbsentStreamsPerScan));
        await foreach (var mark in others)
        {
            yield return () => WakeAsync(mark, haveSilosChanged);
        }
    }

    // There can be very many for days, so a periodic scan tries only some, and the next one continues there.
    private async IAsyncEnumerable<KeyValueEntry> ScanAbsentAsync(bool wantsAll)
    {
        var from = (wantsAll ? null : lastAbsent) ?? Keys.MarksAt(provider.Name, DueMinutes.AbsentSubscriber);
        var count = 0;
        lastAbsent = null;
        await foreach (var mark in keyspace.ScanAsync(KeyInterval.Between(from, Keys.MarksAt(provider.Name, DueMinutes.First))))
        {
            if (!wantsAll && ++count > AbsentStreamsPerScan)
            {
                lastAbsent = StoredValue.KeyOf(mark);
                yield break;
            }

            yield return mark;
        }
    }

    private IAsyncEnumerable<KeyValueEntry> ScanMarksAsync(long from, long before) =>
        keyspace.ScanAsync(KeyInterval.Between(Keys.MarksAt(provider.Name, from), Keys.MarksAt(provider.Name, before)));

    private Task<StreamReply> WakeAsync(KeyValueEntry mark, bool haveSilosChanged) =>
        caller.CallAsync(new(StoredValue.JsonOf<StreamAddress>(mark).Stream), new StreamRequest.Wake(haveSilosChanged));

    private async Task<StreamReply> CollectAsync(KeyInterval entries)
    {
        var collect = await keyspace.InTurnAsync(() => keyspace.ScanAsync(entries)
            .Select(static entry => new { EventValue.HeaderOf<StreamAddress>(entry).Stream, Key = StoredValue.KeyOf(entry) })
            .FirstOrDefaultAsync().AsTask());
        return collect is null
            ? StreamReply.Done
            : await caller.CallUnlessBackloggedAsync(new(collect.Stream), new StreamRequest.Collect(StreamKeys.SourceOf(collect.Key)));
    }
}
