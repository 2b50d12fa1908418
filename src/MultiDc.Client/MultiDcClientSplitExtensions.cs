using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Client;

/// <summary>Gives a running keyspace more shards. A change needs the right <c>admin</c>. Each call may be repeated.</summary>
public static class MultiDcClientSplitExtensions
{
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(500);

    /// <summary>Tells whether a split could begin, and how many bytes it would copy. It changes nothing.</summary>
    public static Task<SplitReport> PlanSplitAsync(
        this IMultiDcClient client, string keyspace, SplitOrder order, CancellationToken cancellationToken = default) =>
        AskAsync(client, keyspace, grain => grain.PlanSplitAsync(keyspace, order), isChange: false, cancellationToken);

    /// <summary>Begins a split. The silos do the work, also without this client.</summary>
    public static Task<SplitReport> SplitKeyspaceAsync(
        this IMultiDcClient client, string keyspace, SplitOrder order, CancellationToken cancellationToken = default) =>
        AskAsync(client, keyspace, grain => grain.BeginSplitAsync(keyspace, order), isChange: true, cancellationToken);

    /// <summary>Begins to undo a split. It fails if the new shards own the keys already.</summary>
    public static Task<SplitReport> CancelSplitAsync(
        this IMultiDcClient client, string keyspace, CancellationToken cancellationToken = default) =>
        AskAsync(client, keyspace, grain => grain.CancelSplitAsync(keyspace), isChange: true, cancellationToken);

    /// <summary>Waits until the keyspace's split is done or cancelled, also through outages. The result has its number of shards.</summary>
    public static async Task<SplitReport> WaitForSplitAsync(
        this IMultiDcClient client, string keyspace, IProgress<SplitReport>? progress = null, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            var report = await AskAsync(client, keyspace, grain => grain.GetSplitAsync(keyspace), isChange: false, cancellationToken)
                .ConfigureAwait(false);
            if (report is { IsUnderWay: false, Failure: not Rejected { Reason: RejectionReason.Unavailable } })
            {
                return report;
            }

            progress?.Report(report);
            await Task.Delay(PollPause, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task<SplitReport> AskAsync(
        IMultiDcClient client, string keyspace, Func<ISplitGrain, Task<SplitReport>> ask, bool isChange,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (client.Links is not { } links)
        {
            return new(new Rejected(RejectionReason.InvalidArgument, $"{client.GetType().Name} has no Links, so it cannot split"));
        }

        WriteResult failure = new Rejected(RejectionReason.Unavailable, "no datacenter is connected");
        foreach (var datacenter in links.Datacenters.OrderBy(one => one != links.Local))
        {
            try
            {
                if (links.TryGetLink(datacenter, out var link) && link.IsUp
                    && link.TryGetGrain<ISplitGrain>(datacenter.Value, out var grain))
                {
                    var report = await ask(grain).WaitAsync(link.Direct.Lost).WaitAsync(cancellationToken).ConfigureAwait(false);
                    return report.Failure is Rejected && failure is Unknown ? new(failure) : report;
                }
            }
            catch (UnauthorizedAccessException exception)
            {
                return new(new Rejected(RejectionReason.AccessDenied, exception.Message));
            }
            catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
            {
                var detail = exception is TimeoutException ? "no datacenter has answered in time. Try again"
                    : $"datacenter {datacenter} has not answered: {exception.Message}";
                failure = isChange ? new Unknown(detail) : new Rejected(RejectionReason.Unavailable, detail);
            }
        }

        return new(failure);
    }
}
