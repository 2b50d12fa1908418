using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.CommandLine.Status;

/// <summary>What <c>multidc status</c> sees at one moment.</summary>
/// <param name="Ring">The ring. Null if no datacenter has returned it.</param>
/// <param name="Replicas">The answers of the replicas.</param>
/// <param name="Verdict">What follows from them.</param>
internal sealed record StatusLook(RingSnapshot? Ring, IReadOnlyList<ReplicaStatus> Replicas, StatusVerdict Verdict)
{
    /// <summary>A replica that keeps up applies within this time what its leader has committed.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private const int LooksBetweenReports = 5;

    /// <summary>True if no replica answers, and no datacenter returns the ring.</summary>
    public bool IsSilent => Ring is null && !Answers.Any();

    /// <summary>True if the system may have keyspaces whose replicas are not listed. A system that is being founded has none.</summary>
    public bool IsIncomplete => (Ring is null || Replicas.Any(static one => one.Replica == ReplicaStatus.Others))
        && (Ring is not null || Answers.Any(static one => one.State != "founding"));

    private IEnumerable<ReplicaStatus> Answers => Replicas.Where(static one => one.State != "unreachable");

    /// <summary>Looks again and again, until the list is complete or the time is over.</summary>
    /// <param name="client">Connected.</param>
    /// <param name="untilSafe">True to go on until the verdict is "safe", too.</param>
    /// <param name="timeout">No look begins after this time, except the second one that tells whether replicas are behind.</param>
    /// <param name="time">The clock.</param>
    /// <param name="progress">Is told now and then how much is left, while this waits for "safe".</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<StatusLook> TakeAsync(
        IMultiDcClient client, bool untilSafe, TimeSpan timeout, TimeProvider time, TextWriter progress,
        CancellationToken cancellationToken)
    {
        var begunAt = time.GetTimestamp();
        var look = await TakeOneAsync(client, null, cancellationToken).ConfigureAwait(false);
        var needsSecond = look.Verdict.IsOnlyBehind;
        var looksBehind = 0;
        while (needsSecond
            || ((look.IsIncomplete || (untilSafe && !look.Verdict.IsSafe)) && time.GetElapsedTime(begunAt) + Pause <= timeout))
        {
            if (untilSafe && CatchUpText.Lines(look.Replicas) is [var most, .. var others] && looksBehind++ % LooksBetweenReports == 0)
            {
                await progress.WriteLineAsync(others.Length == 0 ? most : $"{most} (and {others.Length} more)").ConfigureAwait(false);
            }

            await Task.Delay(Pause, time, cancellationToken).ConfigureAwait(false);
            look = await TakeOneAsync(client, look, cancellationToken).ConfigureAwait(false);
            needsSecond = false;
        }

        return look;
    }

    private static async Task<StatusLook> TakeOneAsync(IMultiDcClient client, StatusLook? before, CancellationToken cancellationToken)
    {
        // The client lists the replicas of this ring, or of a later one.
        var ring = await client.GetRingAsync(cancellationToken).ConfigureAwait(false);
        var replicas = await client.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        return new(ring, replicas, StatusVerdict.Of(ring, replicas, before?.Replicas ?? replicas));
    }
}
