namespace MultiDc.Simulation.Availability;

/// <summary>The kinds of faults. Those up to <see cref="Paused"/> affect silos, and the others affect the network.</summary>
internal enum GrayFaultKind
{
    Killed,
    FullDisk,
    HungDisk,
    SlowDisk,
    NarrowDisk,
    Paused,
    SlowLinks,
    NarrowLinks,
    LossyLinks,
    CutLinks,
    OneLinkCut,
    IncomingHang,
    ClientsCut,
}

/// <summary>A fault is present for <c>On</c>, absent for <c>Off</c>, and then repeats.</summary>
internal sealed record Rhythm(TimeSpan On, TimeSpan Off);

/// <summary>The fault of a run.</summary>
/// <param name="Kind">What happens.</param>
/// <param name="Site">The index of the sick datacenter, or null for all of them.</param>
/// <param name="Size">The delay of a slow disk or link, or the time that a narrow one needs for <see cref="UnitBytes"/>.</param>
internal sealed record GrayFault(GrayFaultKind Kind, int? Site, TimeSpan Size)
{
    public const int UnitBytes = 16 * 1024;

    public static GrayFaultKind[] OfOneDatacenter { get; } = Enum.GetValues<GrayFaultKind>();

    /// <summary>Null if the fault is constant.</summary>
    public Rhythm? Rhythm { get; init; }

    public bool HitsOneSilo { get; init; }

    public double BytesPerSecond => UnitBytes / Size.TotalSeconds;

    /// <summary>The share of packets that a lossy link drops, from about 1% to 30%.</summary>
    public double Loss => 0.3 * Math.Sqrt(Size.TotalSeconds / 10);

    public override string ToString()
    {
        var size = Kind switch
        {
            GrayFaultKind.SlowDisk or GrayFaultKind.SlowLinks => $" by {Size.TotalMilliseconds:0} ms",
            GrayFaultKind.NarrowDisk or GrayFaultKind.NarrowLinks => $" of {BytesPerSecond / 125:0} kbit/s",
            GrayFaultKind.LossyLinks => $" of {100 * Loss:0}%",
            _ => "",
        };
        var place = Site is { } site ? $"in {Layout.DatacenterAt(site)}" : "everywhere";
        var rhythm = Rhythm is null ? "" : $", {Rhythm.On.TotalMilliseconds:0} ms on and {Rhythm.Off.TotalMilliseconds:0} off";
        return $"{Kind}{size} {place}{(HitsOneSilo ? "/silo-1" : "")}{rhythm}";
    }
}
