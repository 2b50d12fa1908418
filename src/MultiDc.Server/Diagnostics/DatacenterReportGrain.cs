using System.Collections.Immutable;
using MultiDc.Grains;
using MultiDc.Routing.Links;
using MultiDc.Server.Basics;
using MultiDc.Server.Replicas.Placement;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace MultiDc.Server.Diagnostics;

/// <summary>Tells the silos of other datacenters how this one is. The key is the datacenter.</summary>
[Alias("MultiDc.IDatacenterReportGrain")]
internal interface IDatacenterReportGrain : IGrainWithStringKey
{
    /// <summary>Asks all silos of the datacenter.</summary>
    /// <param name="marks">The marks of the last answers of silos. These tell only what has changed since.</param>
    /// <param name="withMoves">True to tell also which replicas move. That costs more.</param>
    /// <param name="credential">The caller's credential.</param>
    /// <exception cref="UnauthorizedAccessException">The caller is not a silo of this system.</exception>
    [Alias("Report")]
    Task<DatacenterReport> ReportAsync(ImmutableArray<ReportMark> marks, bool withMoves, SiloCredential credential);

    /// <summary>Asks all silos of the datacenter what they have recorded.</summary>
    /// <param name="marks">How much the caller has.</param>
    /// <param name="wantsSizes">True to let leaders count the bytes of their shards, for later reports.</param>
    /// <param name="credential">The caller's credential.</param>
    /// <exception cref="UnauthorizedAccessException">The caller is not a silo of this system.</exception>
    [Alias("TellHistory")]
    Task<DatacenterHistory> TellHistoryAsync(ImmutableArray<HistoryMark> marks, bool wantsSizes, SiloCredential credential);

    /// <summary>Where requests have come from since the last such call.</summary>
    [Alias("TakeOrigins")]
    Task<OriginCount[]> TakeOriginsAsync(SiloCredential credential);
}

/// <inheritdoc/>
/// <remarks>Every silo has an activation of its own, as with <see cref="Serving.PingGrain"/>.</remarks>
[PreferLocalPlacement, GrainDirectory(SiloLocalGrainDirectory.Name), Immovable, Reentrant]
internal sealed class DatacenterReportGrain(
    ISiloTopology topology, UsageClient silos, BalanceMemory balance, IDatacenterLinks links) : Grain, IDatacenterReportGrain
{
    public async Task<DatacenterReport> ReportAsync(ImmutableArray<ReportMark> marks, bool withMoves, SiloCredential credential)
    {
        // In an Orleans cluster with several datacenters, a silo answers for the others too. It does not know what moves there.
        var datacenter = new DatacenterId(this.GetPrimaryKeyString());
        var isOwn = datacenter == links.Local;
        var moves = withMoves && isOwn ? balance.Latest : null;
        var told = await Task.WhenAll(topology.SilosOf(datacenter).Select(silo => silos.GetReportAsync(silo, marks)));
        return new(
            [.. told.OfType<SiloReport>()],
            isOwn ? [.. links.Datacenters.Where(other => other != datacenter).Select(StateOf)] : [])
        {
            Moves = moves?.Moves ?? [],
            Leaving = moves?.Leaving ?? [],
        };
    }

    public async Task<DatacenterHistory> TellHistoryAsync(ImmutableArray<HistoryMark> marks, bool wantsSizes, SiloCredential credential)
    {
        var running = topology.SilosOf(new(this.GetPrimaryKeyString()));
        var told = await Task.WhenAll(running.Select(silo => silos.GetHistoryAsync(silo, marks, wantsSizes)));
        return new([.. told.OfType<SiloHistory>()], []);
    }

    public async Task<OriginCount[]> TakeOriginsAsync(SiloCredential credential)
    {
        var told = await Task.WhenAll(topology.SilosOf(new(this.GetPrimaryKeyString())).Select(silos.TakeOriginsAsync));
        return [.. told.SelectMany(static counts => counts ?? [])];
    }

    private LinkState StateOf(DatacenterId other) => links.TryGetLink(other, out var link)
        ? new(other, link.IsUp, link.RoundTripTime, link.IsUp ? null : link.Trouble)
        : new(other, false, null, null);
}
