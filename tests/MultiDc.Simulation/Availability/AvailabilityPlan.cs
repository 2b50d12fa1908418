namespace MultiDc.Simulation.Availability;

/// <summary>What a run tries to show.</summary>
internal enum Scenario
{
    OneSickDatacenter,
    BulkWriters,
    RecurringFault,
    EqualSlowness,
    RarePause,
    Overload,
}

/// <summary>What a seed has chosen. Its last digits select the scenario, so that a range of 50 seeds has them all.</summary>
internal sealed record AvailabilityPlan(Scenario Scenario, Layout Layout, GrayFault Fault, TimeSpan Start, TimeSpan Length)
{
    // By then, idle shards are quiescent and the leader plan has made its moves.
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(110);

    public TimeSpan End => Start + Length;

    /// <summary>The bytes per second that a bottleneck can replicate. A link carries a copy for each replica behind it.</summary>
    public double Capacity =>
        Fault.BytesPerSecond / (Fault.Kind == GrayFaultKind.NarrowLinks && Layout.Shape == ReplicaShape.FiveInThreeDatacenters ? 2 : 1);

    public static AvailabilityPlan Draw(ulong seed)
    {
        var random = new RunRandom(seed).Branch(1);
        var layout = Layout.Draw(random);
        var calmLength = seed % 2000 >= 1950 ? TimeSpan.FromHours(1) : TimeSpan.FromSeconds(70);
        var calm = layout.Placement is Placement.Auto or Placement.Spread ? Settled : TimeSpan.FromSeconds(15);
        return (seed % 50) switch
        {
            42 => new(Scenario.BulkWriters, layout, BulkLinks(random), TimeSpan.FromSeconds(12), TimeSpan.FromSeconds(20)),
            43 or 44 => new(Scenario.RecurringFault, layout, Recurring(random), calm, TimeSpan.FromSeconds(120)),
            45 => new(Scenario.EqualSlowness, layout, Everywhere(GrayFaultKind.SlowDisk, 700), calm, TimeSpan.FromSeconds(30)),
            46 or 47 => new(Scenario.Overload, layout, Bottleneck(random), TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(30)),
            48 => new(Scenario.EqualSlowness, layout, EquallySlow(random), calm, calmLength),
            49 => new(Scenario.RarePause, layout, RarePause(random), calm, calmLength),
            _ => new(
                Scenario.OneSickDatacenter, layout, InOneDatacenter(random, layout),
                random.OneIn(16) ? Settled : random.BetweenMilliseconds(7_000, 13_000), TimeSpan.FromSeconds(random.OneIn(20) ? 100 : 20)),
        };
    }

    public override string ToString() => $"{Scenario}; {Fault}; from {Start.TotalSeconds:0.0} to {End.TotalSeconds:0.0} s; {Layout}";

    private static GrayFault InOneDatacenter(RunRandom random, Layout layout)
    {
        var kind = random.OneIn(8) ? GrayFaultKind.SlowDisk : random.Pick(GrayFault.OfOneDatacenter);
        var fault = new GrayFault(kind, random.OneIn(4) ? random.Next(1, 3) : 0, Sweep(random))
        {
            HitsOneSilo = kind <= GrayFaultKind.Paused && layout.SilosPerDatacenter > 1 && random.OneIn(2),
        };
        var hasRhythm = kind switch
        {
            GrayFaultKind.Killed or GrayFaultKind.FullDisk => false,
            GrayFaultKind.Paused or GrayFaultKind.CutLinks => !random.OneIn(8),
            _ => random.OneIn(2),
        };
        return hasRhythm ? fault with { Rhythm = new(Sweep(random), Sweep(random)) } : fault;
    }

    private static GrayFault Recurring(RunRandom random)
    {
        var kind = random.PickOf(
            GrayFaultKind.SlowDisk, GrayFaultKind.HungDisk, GrayFaultKind.Paused, GrayFaultKind.SlowLinks, GrayFaultKind.CutLinks);
        var on = Sweep(random, least: 500);
        return new(kind, 0, Sweep(random, least: 200)) { Rhythm = new(on, TimeSpan.FromSeconds(20) - on) };
    }

    private static GrayFault EquallySlow(RunRandom random) => random.OneIn(2)
        ? new(GrayFaultKind.SlowDisk, null, Sweep(random, most: 700))
        : new(GrayFaultKind.SlowLinks, null, Sweep(random, most: 400));

    private static GrayFault RarePause(RunRandom random) =>
        new(random.PickOf(GrayFaultKind.Paused, GrayFaultKind.HungDisk), 0, TimeSpan.Zero)
        {
            Rhythm = new(TimeSpan.FromMilliseconds(200), TimeSpan.FromMilliseconds(59_800)),
        };

    private static GrayFault Bottleneck(RunRandom random) =>
        Everywhere(random.PickOf(GrayFaultKind.NarrowDisk, GrayFaultKind.NarrowLinks), random.Next(15, 50));

    // From 5 to 44 Mbit/s.
    private static GrayFault BulkLinks(RunRandom random) => Everywhere(GrayFaultKind.NarrowLinks, random.Next(3, 27));

    private static GrayFault Everywhere(GrayFaultKind kind, int milliseconds) => new(kind, null, TimeSpan.FromMilliseconds(milliseconds));

    // Every order of magnitude is equally likely.
    private static TimeSpan Sweep(RunRandom random, double least = 20, double most = 10_000) =>
        TimeSpan.FromMilliseconds(Math.Round(least * Math.Pow(most / least, random.NextFraction())));
}
