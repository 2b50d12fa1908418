using System.Diagnostics;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Backup.Shared;

/// <summary>A request to a grain that each datacenter has.</summary>
/// <param name="Datacenter">The datacenter that it is about.</param>
/// <param name="Ask">Sends the request.</param>
/// <param name="FailureOf">Returns the failure that a reply reports. Null if the request has succeeded.</param>
/// <param name="Failed">Makes a reply that reports a failure.</param>
internal record GrainRequest<TGrain, TReply>(
    DatacenterId Datacenter, Func<TGrain, Task<TReply>> Ask, Func<TReply, WriteResult?> FailureOf, Func<WriteResult, TReply> Failed)
    where TGrain : class, IGrainWithStringKey
    where TReply : class
{
    /// <summary>True if the request changes nothing. Then a missing answer leaves nothing unknown.</summary>
    public bool IsRead { get; init; }

    // Only the datacenter itself can serve the request. The others forward it.
    public bool IsForwarded { get; init; }

    /// <summary>False if the request must not be sent again after an unknown outcome, because it could then mean something else.</summary>
    public bool MayRepeat { get; init; } = true;

    /// <summary>What to do after an unknown outcome.</summary>
    public string Advice { get; init; } = Outcomes.RepeatAdvice;

    /// <summary>Asks the datacenter itself, then the others, which forward the request to it.</summary>
    public async Task<TReply> SendAsync(IDatacenterLinks? links, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var reply = await AskAnyAsync(links, timeout, cancellationToken).ConfigureAwait(false);
        return FailureOf(reply) is not Unknown unknown ? reply : Failed(IsRead
            ? new Rejected(RejectionReason.Unavailable, Outcomes.Advise(unknown, "Try again").Detail)
            : Outcomes.Advise(unknown, Advice));
    }

    private async Task<TReply> AskAnyAsync(IDatacenterLinks? links, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        TReply? unknown = null;
        var grains = FindGrains(links);
        var last = Failed(new Rejected(RejectionReason.Unavailable, "no datacenter is connected"));
        foreach (var (asked, grain) in grains)
        {
            var askedAt = Stopwatch.GetTimestamp();
            try
            {
                last = await Ask(grain).WaitAsync(deadline.Token).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                cancellationToken.ThrowIfCancellationRequested();

                // The text of a time-out or a cancellation says nothing to users.
                var reason = exception is OperationCanceledException or TimeoutException
                    ? $" within {Outcomes.Describe(Stopwatch.GetElapsedTime(askedAt))}" : $": {exception.Message}";
                var role = IsForwarded && asked != Datacenter ? $", which was to forward the request to {Datacenter}," : "";
                last = Failed(new Unknown($"datacenter {asked}{role} did not answer{reason}"));
            }

            // If an earlier attempt at a change may have happened, a later rejection proves nothing. Only a success does.
            var failure = FailureOf(last);
            if (failure is null || ((IsRead || unknown is null) && failure is Rejected { Reason: not RejectionReason.Unavailable })
                || (!MayRepeat && failure is Unknown))
            {
                return last;
            }

            unknown ??= failure is Unknown ? last : null;
            if (deadline.IsCancellationRequested)
            {
                break;
            }
        }

        return unknown ?? last;
    }

    // The datacenter itself comes first.
    private List<(DatacenterId Datacenter, TGrain Grain)> FindGrains(IDatacenterLinks? links)
    {
        var grains = new List<(DatacenterId, TGrain)>();
        foreach (var datacenter in (links?.Datacenters ?? []).OrderBy(one => one == Datacenter ? 0 : 1))
        {
            try
            {
                // Without trouble, this process is connected itself. Otherwise another datacenter only forwards calls to replicas.
                if (links!.TryGetLink(datacenter, out var link) && link is { IsUp: true, Trouble: null }
                    && link.TryGetGrain<TGrain>(datacenter.Value, out var grain))
                {
                    grains.Add((datacenter, grain));
                }
            }
            catch (ArgumentException)
            {
                // Orleans does not know the grain there yet. Another datacenter may serve, and otherwise the caller is told so.
            }
        }

        return grains;
    }
}

/// <summary>The requests about users and rights.</summary>
internal static class AccessRequest
{
    public static GrainRequest<IAccessGrain, TReply> Of<TReply>(
        IDatacenterLinks? links, Func<IAccessGrain, Task<TReply>> ask, Func<TReply, WriteResult?> failureOf,
        Func<WriteResult, TReply> failed, bool isRead = false)
        where TReply : class => new(links?.Local ?? default, ask, failureOf, failed) { IsRead = isRead };
}
