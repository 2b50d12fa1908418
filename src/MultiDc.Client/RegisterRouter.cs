using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;

namespace MultiDc.Client;

/// <summary>
/// Sends requests for registers to a silo of the nearest datacenter, which proposes. A write that may have reached one silo never goes to
/// another: it ends as <see cref="Unknown"/>.
/// </summary>
internal sealed class RegisterRouter(IDatacenterLinks links, SilentDatacenters silent, TimeProvider time, CancellationToken ended)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // How long one silo may try a read. It may be cut off while another one is not.
    private static readonly TimeSpan ReadAttempt = TimeSpan.FromSeconds(2);

    // Orleans gives up a write after 30 s, see IRegisterGrain.
    private static readonly TimeSpan WriteAttempt = TimeSpan.FromSeconds(25);

    // The silo ends a little sooner, so that its answer arrives: "rejected" tells more than "unknown".
    private static readonly TimeSpan ReplyAllowance = TimeSpan.FromMilliseconds(100);

    public Task<ReadResult> ReadAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, Deadline deadline, CancellationToken cancellationToken) =>
        SendAsync(
            keyspace, key, (silo, timeout) => silo.ReadAsync(keyspace.Group, key, timeout), ReadAttempt, deadline,
            static (_, detail) => new ReadRejected(RejectionReason.Unavailable, detail), static result => (result as ReadRejected)?.Reason,
            cancellationToken);

    public Task<WriteResult> WriteAsync(
        KeyspaceDescriptor keyspace, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken) => SendAsync(
        keyspace, operation.Key, (silo, timeout) => silo.WriteAsync(keyspace.Group, operation, timeout), WriteAttempt, deadline,
        static (wasSent, detail) => wasSent ? new Unknown(detail) : new Rejected(RejectionReason.Unavailable, detail),
        static result => (result as Rejected)?.Reason, cancellationToken);

    private async Task<T> SendAsync<T>(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, Func<IRegisterGrain, TimeSpan, Task<T>> send, TimeSpan longestAttempt,
        Deadline deadline, Func<bool, string, T> fail, Func<T, RejectionReason?> reasonOf, CancellationToken cancellationToken)
    {
        silent.Probe(links, keyspace.Group, key);
        var result = fail(false, "no datacenter is connected");
        for (var attempt = 0; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(ended.IsCancellationRequested, typeof(IMultiDcClient));
            if (FindSilos().Skip(attempt % Math.Max(1, links.Datacenters.Count)).FirstOrDefault() is ({ } link, { } silo))
            {
                var patience = deadline.Remaining < longestAttempt ? deadline.Remaining : longestAttempt;
                var allowance = ReplyAllowance + link.RoundTripTime.GetValueOrDefault();
                using var stop = CancellationTokenSource.CreateLinkedTokenSource(link.Lost, ended, cancellationToken);
                try
                {
                    result = await send(silo, patience > 2 * allowance ? patience - allowance : patience / 2)
                        .WaitAsync(patience, time, stop.Token).ConfigureAwait(false);
                }
                catch (Exception exception)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    ObjectDisposedException.ThrowIf(ended.IsCancellationRequested, typeof(IMultiDcClient));
                    if (exception is TimeoutException)
                    {
                        link.NoteUnanswered();
                    }

                    var reason = exception is TimeoutException or OperationCanceledException ? "" : $": {exception.Message}";
                    result = fail(true, $"datacenter {link.Datacenter} did not answer{reason}");

                    // The order has changed, so the next attempt takes the first again.
                    attempt = silent.TryAdd(link.Datacenter) ? -1 : attempt;
                }
            }

            if (reasonOf(result) is not (RejectionReason.Unavailable or RejectionReason.NotReady or RejectionReason.Overloaded)
                || deadline.Remaining <= ReplyAllowance + (2 * Pause))
            {
                return result;
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }
    }

    // The nearest first, and the silent ones last.
    private IEnumerable<(IDatacenterLink Link, IRegisterGrain Silo)> FindSilos()
    {
        var up = links.Datacenters.Select(datacenter => links.TryGetLink(datacenter, out var link) ? link : null)
            .OfType<IDatacenterLink>().Where(static link => link is { IsUp: true, Trouble: null });
        foreach (var link in up.OrderBy(link => silent.Contains(link.Datacenter)).ThenBy(
            link => link.Datacenter == links.Local ? TimeSpan.MinValue : link.RoundTripTime ?? TimeSpan.MaxValue))
        {
            if (SiloOf(link) is { } silo)
            {
                yield return (link, silo);
            }
        }
    }

    // An application's own Orleans client can remember its cluster as it was before an upgrade. Other datacenters serve then.
    internal static IRegisterGrain? SiloOf(IDatacenterLink link)
    {
        try
        {
            return link.TryGetGrain<IRegisterGrain>(link.Datacenter.Value, out var silo) ? silo : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }
}
