using MultiDc.Grains;
using MultiDc.Ring;
using MultiDc.Routing.Links;
using MultiDc.Routing.Shards;

namespace MultiDc.Client;

/// <summary>
/// Sends requests for registers to a silo of the nearest datacenter, which proposes. A write that may have reached one silo never goes to
/// another: it ends as <see cref="Unknown"/>.
/// </summary>
internal sealed class RegisterRouter(IDatacenterLinks links, SilentDatacenters silent, TimeProvider time, CancellationToken ended)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // After this time, which then doubles, a read also goes to another silo. The first may be cut off while another one is not.
    private static readonly TimeSpan ResendReadAfter = TimeSpan.FromSeconds(2);

    // Orleans gives up a write after 30 s, see IRegisterGrain.
    private static readonly TimeSpan WriteAttempt = TimeSpan.FromSeconds(25);

    // The silo ends a little sooner, so that its answer arrives: "rejected" tells more than "unknown".
    private static readonly TimeSpan ReplyAllowance = TimeSpan.FromMilliseconds(100);

    public Task<ReadResult> ReadAsync(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, Deadline deadline, CancellationToken cancellationToken) =>
        SendAsync(
            keyspace, key, (silo, timeout) => silo.ReadAsync(keyspace.Group, key, timeout), isRead: true, deadline,
            static (_, detail) => new ReadRejected(RejectionReason.Unavailable, detail), static result => (result as ReadRejected)?.Reason,
            cancellationToken);

    public Task<WriteResult> WriteAsync(
        KeyspaceDescriptor keyspace, WriteOperation operation, Deadline deadline, CancellationToken cancellationToken) => SendAsync(
        keyspace, operation.Key, (silo, timeout) => silo.WriteAsync(keyspace.Group, operation, timeout), isRead: false, deadline,
        static (wasSent, detail) => wasSent ? new Unknown(detail) : new Rejected(RejectionReason.Unavailable, detail),
        static result => (result as Rejected)?.Reason, cancellationToken);

    private async Task<T> SendAsync<T>(
        KeyspaceDescriptor keyspace, ReadOnlyMemory<byte> key, Func<IRegisterGrain, TimeSpan, Task<T>> send, bool isRead,
        Deadline deadline, Func<bool, string, T> fail, Func<T, RejectionReason?> reasonOf, CancellationToken cancellationToken)
    {
        silent.Probe(links, keyspace.Group, key);
        var result = fail(false, "no datacenter is connected");
        var longestAttempt = isRead ? RetryRules.LongestCall : WriteAttempt;
        var resendAfter = isRead ? ResendReadAfter : WaitTime.Longest;
        var open = new List<Task<(T Result, bool IsAnswer)>>(1);
        for (var attempt = 0; ; attempt++)
        {
            ThrowIfStopped();
            if (FindSilos().Skip(attempt % Math.Max(1, links.Datacenters.Count)).FirstOrDefault() is ({ } link, { } silo))
            {
                var call = CallAsync(link, silo);
                open.Add(call);
                var isDecided = await TakeAnswersAsync(call, resendAfter).ConfigureAwait(false);
                var isSilent = call.IsCompleted ? !(await call.ConfigureAwait(false)).IsAnswer : !isDecided;
                if (isSilent && silent.TryAdd(link.Datacenter))
                {
                    // The order has changed, so the next attempt takes the first again.
                    attempt = -1;
                }

                if (isDecided)
                {
                    return result;
                }

                resendAfter *= call.IsCompleted ? 1 : 2;
            }

            if (deadline.Remaining <= ReplyAllowance + (2 * Pause))
            {
                await TakeAnswersAsync(null, WaitTime.Longest).ConfigureAwait(false);
                return result;
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
        }

        // Waits for the given call, or else for all. True as soon as any open call has a decisive result.
        async Task<bool> TakeAnswersAsync(Task<(T, bool)>? call, TimeSpan longest)
        {
            while (call is null ? open.Count > 0 : open.Contains(call))
            {
                await ((Task)Task.WhenAny(open)).WaitAsync(longest, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (open.Find(static one => one.IsCompleted) is not { } done)
                {
                    return false;
                }

                open.Remove(done);
                (result, var isAnswer) = await done.ConfigureAwait(false);
                if (!isAnswer)
                {
                    ThrowIfStopped();
                }

                if (reasonOf(result) is not (RejectionReason.Unavailable or RejectionReason.NotReady or RejectionReason.Overloaded))
                {
                    return true;
                }
            }

            return false;
        }

        // Never throws, because nobody may be waiting for it any more.
        async Task<(T Result, bool IsAnswer)> CallAsync(IDatacenterLink link, IRegisterGrain silo)
        {
            var patience = deadline.Remaining < longestAttempt ? deadline.Remaining : longestAttempt;
            var allowance = ReplyAllowance + link.RoundTripTime.GetValueOrDefault();
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(link.Lost, ended, cancellationToken);
            try
            {
                var reply = send(silo, patience > 2 * allowance ? patience - allowance : patience / 2);
                return (await reply.WaitAsync(patience, time, stop.Token).ConfigureAwait(false), true);
            }
            catch (Exception exception)
            {
                if (exception is TimeoutException)
                {
                    link.NoteUnanswered();
                }

                var reason = exception is TimeoutException or OperationCanceledException ? "" : $": {exception.Message}";
                return (fail(true, $"datacenter {link.Datacenter} did not answer{reason}"), false);
            }
        }

        void ThrowIfStopped()
        {
            cancellationToken.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(ended.IsCancellationRequested, typeof(IMultiDcClient));
        }
    }

    // The nearest first, and the silent ones last.
    private IEnumerable<(IDatacenterLink Link, IRegisterGrain Silo)> FindSilos()
    {
        var up = links.Datacenters.Select(datacenter => links.TryGetLink(datacenter, out var link) ? link : null)
            .OfType<IDatacenterLink>().Where(static link => link is { IsUp: true, Trouble: null });
        foreach (var link in up.OrderBy(link => silent.Contains(link.Datacenter)).ThenBy(
            link => link.Datacenter == links.Local ? TimeSpan.MinValue : link.Direct.RoundTripTime ?? TimeSpan.MaxValue))
        {
            if (SiloOf(link) is { } silo)
            {
                yield return (link.Direct, silo);
            }
        }
    }

    // Orleans' manifest of the cluster can arrive late. Other datacenters serve then.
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
