using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup;

/// <summary>The running system as it describes itself.</summary>
/// <param name="ClusterId">Its name, or an empty string if that is unknown.</param>
/// <param name="RefusesForeignRestores">False only if all silos that have answered have turned this setting off.</param>
internal sealed record SystemFacts(string ClusterId, bool RefusesForeignRestores)
{
    /// <summary>Distinguishes systems that have the same name. Null if the ring is too old to have it.</summary>
    public static ulong? IdentityOf(RingSnapshot ring) => ring.Founding == 0 ? null : ring.Founding;

    /// <exception cref="BackupException">No datacenter answers.</exception>
    public static async Task<SystemFacts> FindAsync(SystemWork work, string assumedClusterId, CancellationToken cancellationToken)
    {
        if (work.Client.Links is not { } links)
        {
            return new(assumedClusterId, RefusesForeignRestores: true);
        }

        var told = links.Datacenters.Select(datacenter => links.TryGetLink(datacenter, out var link) ? link.System : null)
            .OfType<SystemDescription>().ToList();
        if (told.Count > 0)
        {
            return new(told[0].ClusterId, told.Exists(static one => one.RefusesForeignRestores));
        }

        // The link to a process's own Orleans cluster does not know it.
        var request = new GrainRequest<ISystemGrain, Answer>(
            links.Local, static async grain => new(await grain.DescribeAsync().ConfigureAwait(false), null),
            static answer => answer.Failure, static failure => new(null, failure))
        {
            IsRead = true,
        };
        var answer = await request.SendAsync(links, work.Timeout, cancellationToken).ConfigureAwait(false);
        if (answer.Failure is Rejected { Reason: RejectionReason.Unavailable } silence)
        {
            throw new BackupException(BackupError.Unavailable, $"no datacenter returned the name of the system: {silence.Detail}");
        }

        return new(answer.System?.ClusterId ?? assumedClusterId, answer.System is not { RefusesForeignRestores: false });
    }

    private sealed record Answer(SystemDescription? System, WriteResult? Failure);
}
