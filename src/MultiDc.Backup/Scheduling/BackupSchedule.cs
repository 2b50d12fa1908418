using System.Collections.Concurrent;
using MultiDc.Backup.Chains;

namespace MultiDc.Backup.Scheduling;

/// <summary>Backs up all keyspaces of a system, as they come and go, and deletes old chains. The work must know the system's id.</summary>
internal sealed class BackupSchedule(ChainWork work, BackupPlan plan)
{
    private readonly ConcurrentDictionary<string, (KeyspaceSchedule Schedule, Task Run)> keyspaces = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var stop = stopping.Token;
        var deleting = DeleteAsync(stop);
        try
        {
            while (true)
            {
                foreach (var keyspace in work.View.Keyspaces.Where(one => !keyspaces.ContainsKey(one.Group)))
                {
                    var schedule = new KeyspaceSchedule(work, plan, keyspace);
                    keyspaces[keyspace.Group] = (schedule, schedule.RunAsync(stop));
                }

                await (await Task.WhenAny(deleting, Task.Delay(plan.PointEvery / 2, work.Time, stop)).ConfigureAwait(false))
                    .ConfigureAwait(false);
                await work.RepeatAsync(() => work.LookAsync(stop), stop).ConfigureAwait(false);
                foreach (var ended in keyspaces.Where(static one => one.Value.Run.IsCompleted))
                {
                    keyspaces.TryRemove(ended);
                    await ended.Value.Run.ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(keyspaces.Values.Select(static one => one.Run).Append(deleting))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            work.Observer?.OnProblem(this, null);
        }
    }

    private async Task DeleteAsync(CancellationToken cancellationToken)
    {
        var retention = new Retention(work, plan.Keep);
        for (var pause = plan.UpkeepEvery / 10; ; pause = plan.UpkeepEvery)
        {
            await Task.Delay(pause, work.Time, cancellationToken).ConfigureAwait(false);
            await work.TryAsync(this, KeepUpAsync).ConfigureAwait(false);
        }

        // The oldest object is the first that a lifecycle rule deletes. The list comes first, because it fails for an unmounted share.
        async Task KeepUpAsync()
        {
            await work.Bucket.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false);
            await work.Bucket.RequireFormatAsync(mayBegin: true, cancellationToken).ConfigureAwait(false);
            await retention.RunAsync(IsUsed, cancellationToken).ConfigureAwait(false);
        }

        bool IsUsed(ChainName chain) => keyspaces.Values.Any(one => one.Schedule.Uses(chain));
    }
}
