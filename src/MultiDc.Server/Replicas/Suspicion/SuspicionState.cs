using System.Collections.Immutable;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Replicas.Suspicion;

/// <summary>What a silo suspects at one moment. Pure, and never changed.</summary>
internal sealed class SuspicionState : ISuspicions
{
    /// <summary>A datacenter limps when each of its silos is late with this many pings in a row.</summary>
    public const int LateForLimp = 2;

    /// <summary>The same for this silo's own limp. It needs more, because a handover needs nobody's consent.</summary>
    public const int LateForOwnLimp = 8;

    private ImmutableDictionary<DatacenterId, long> limpOfSuspected = ImmutableDictionary<DatacenterId, long>.Empty;
    private long lastNumber;

    public static SuspicionState None { get; } = new();

    public long OwnLimp { get; private init; }

    public bool IsSuspected(DatacenterId datacenter) => limpOfSuspected.ContainsKey(datacenter);

    public long LimpOf(DatacenterId datacenter) => limpOfSuspected.GetValueOrDefault(datacenter);

    /// <summary>The suspicions that follow these.</summary>
    /// <param name="late">For each other datacenter and each of its silos that is connected, the number of late pings in a row.</param>
    public SuspicionState Next(IReadOnlyDictionary<DatacenterId, int[]> late)
    {
        var number = lastNumber;
        int[][] connected = [.. late.Values.Where(static silos => silos.Length > 0)];
        var isAnyOnTime = connected.Any(static silos => silos.Max() == 0);
        var suspected = late.Where(static one => one.Value.Length == 0 || one.Value.Max() > 0).ToImmutableDictionary(
            static one => one.Key,
            one => NumberOf(isAnyOnTime && one.Value.Length > 0 && one.Value.Min() >= LateForLimp, LimpOf(one.Key)));

        // With one other datacenter, the successor would have to use the same slow link.
        var own = NumberOf(connected.Length > 1 && connected.All(static silos => silos.Min() >= LateForOwnLimp), OwnLimp);
        return new() { limpOfSuspected = suspected, OwnLimp = own, lastNumber = number };

        long NumberOf(bool limps, long before) => !limps ? 0 : before != 0 ? before : ++number;
    }
}
