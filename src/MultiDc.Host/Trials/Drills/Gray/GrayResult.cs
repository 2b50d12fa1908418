using System.Text.Json.Serialization;

namespace MultiDc.Trials.Drills.Gray;

/// <summary>What the healthy datacenters saw of one system during one fault. The member names are those of the JSON report.</summary>
internal sealed record GrayResult([property: JsonIgnore] GrayFault Cause, string System, CallFigures Puts, CallFigures Gets)
{
    public string Fault => Cause.Name;

    public int Seconds => Cause.Seconds;

    public required LeaderFigures Leaders { get; init; }

    public ReadBack ReadBack { get; init; } = new(0, 0);

    public GrainFigures? Grains { get; init; }

    public WriterFigures? Writers { get; init; }

    public OverloadFigures? Overload { get; init; }

    /// <summary>The time until <c>multidc status</c> named the degraded datacenter. Null if it did not.</summary>
    public double? NamedAfterSeconds { get; init; }

    /// <summary>The conditions that MultiDc has missed. They do not apply to etcd.</summary>
    public IReadOnlyList<string> Problems => System == MultiDcStore.Name ? [.. GrayConditions.FindProblems(this)] : [];
}

/// <summary>The number of leaders in each datacenter at the end of a fault, and the elections and handovers during it.</summary>
internal sealed record LeaderFigures(IReadOnlyDictionary<string, int> Places, double NewTermsPerShard);

/// <summary>The healthy clusters' calls to their own grains, their lost leases, and their calls to the sick cluster's grains.</summary>
internal sealed record GrainFigures(CallFigures Local, int LostLeases, CallFigures? Sick = null, GrainOutage? SickOutage = null);

/// <summary>The large puts, and the rate of the values that were acknowledged.</summary>
internal sealed record WriterFigures(CallFigures Puts, double MbitPerSecond);

/// <summary>The capacity before an overload, and the latency of small puts before it and 10 s after it.</summary>
internal sealed record OverloadFigures(double CapacityMbitPerSecond, int? P90BeforeMs, int? P90AfterMs);
