using System.Collections.Immutable;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Founding;
using MultiDc.Server.Replicas.Placement;
using MultiDc.Server.Ring;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Control;

/// <summary>What a datacenter is to the system that tells it of itself.</summary>
[GenerateSerializer, Alias("MultiDc.HeraldReply")]
internal enum HeraldReply
{
    /// <summary>The silo has seen no ring yet, and founds none now. Tell it again, because the next call may reach another silo.</summary>
    Waits,

    /// <summary>It belongs to the system.</summary>
    Belongs,

    /// <summary>It has founded a second system.</summary>
    HasFounded,
}

/// <summary>
/// Hears from <see cref="SystemHerald"/>. The key is the datacenter's replica of the ring's shard, so the grain is on the silo that would
/// found it.
/// </summary>
[Alias("MultiDc.ISystemHeraldGrain")]
internal interface ISystemHeraldGrain : IGrainWithStringKey
{
    /// <summary>The caller's ring has replicas of its own shard in this datacenter, and in these others.</summary>
    /// <exception cref="UnauthorizedAccessException">The caller is not a silo of this system.</exception>
    [Alias("Tell")]
    Task<HeraldReply> TellAsync(ImmutableArray<DatacenterId> others, SiloCredential credential);
}

/// <inheritdoc/>
[DatacenterPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed partial class SystemHeraldGrain(
    LoneFounding founding, ReplicaRecords records, SystemShards shards, DatacenterSiloChooser chooser, ILocalSiloDetails silo,
    ILogger<SystemHerald> logger) : Grain, ISystemHeraldGrain
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public async Task<HeraldReply> TellAsync(ImmutableArray<DatacenterId> others, SiloCredential credential)
    {
        founding.Hear(others);
        if (await chooser.HasMovedAsync(this.GetPrimaryKeyString(), silo.SiloAddress))
        {
            DeactivateOnIdle();
            return HeraldReply.Waits;
        }

        if (!await records.HasSeenRingAsync()
            || await shards.GetRecords(Patience).GetRingAsync() is not { Version.Value: > 0 } stored)
        {
            return HeraldReply.Waits;
        }

        // A ring that has once listed its own shard does so for ever, and this one was read after the caller's.
        if (stored.RingShard is not null)
        {
            return HeraldReply.Belongs;
        }

        // It goes on serving: an operator may have founded it on purpose, after the others were given up.
        LogSecondSystem(logger, string.Join(", ", others));
        return HeraldReply.HasFounded;
    }

    [LoggerMessage(
        1350, LogLevel.Critical,
        "This datacenter has founded a second system: the first one runs in {Others}, and they share no data. "
        + "See \"A second system\" in docs/operate/grow.md")]
    private static partial void LogSecondSystem(ILogger logger, string others);
}
