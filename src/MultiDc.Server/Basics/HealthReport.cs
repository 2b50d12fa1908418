namespace MultiDc.Server.Basics;

/// <summary>A silo's answer to a ping: the delays that it has measured in the last seconds.</summary>
/// <param name="Process">Changes when the silo restarts.</param>
/// <param name="Delays">Its own delays.</param>
/// <param name="Links">How much later than usual each datacenter answers it.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.HealthReport")]
internal sealed record HealthReport(
    [property: Id(0)] long Process, [property: Id(1)] SiloDelays Delays, [property: Id(2)] LinkDelay[] Links)
{
    /// <summary>True if the silo seems slow to itself. The others then keep their own measurements current, for comparison.</summary>
    [Id(3)]
    public bool IsSlow { get; init; }

    /// <summary>Null while the silo is healthy.</summary>
    [Id(4)]
    public Degradation? Verdict { get; init; }

    /// <summary>True if the others must not replace its leaders for being slow, because of its load or its options.</summary>
    [Id(5)]
    public bool KeepsLeaders { get; init; }

    /// <summary>The silo's name, for a verdict that others must give in its place.</summary>
    [Id(6)]
    public string Silo { get; init; } = "";

    /// <summary>Zero if the datacenter has never answered.</summary>
    public TimeSpan ExcessTo(DatacenterId datacenter) => Array.Find(Links, link => link.To == datacenter).Excess;
}

/// <summary>The delays that a silo adds to the commits of its leaders.</summary>
/// <param name="Flush">How long its store takes to make a write durable.</param>
/// <param name="Unfinished">How long its store has been busy without finishing anything.</param>
/// <param name="Pause">How long its process is paused at a time.</param>
/// <param name="Network">How much longer than usual a round trip takes, even on its best link.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.SiloDelays")]
internal readonly record struct SiloDelays(
    [property: Id(0)] TimeSpan Flush, [property: Id(1)] TimeSpan Unfinished, [property: Id(2)] TimeSpan Pause,
    [property: Id(3)] TimeSpan Network)
{
    /// <summary>Unlike a verdict, this needs no comparison with other silos. A pause of the process does not count.</summary>
    public bool IsStoreHung => Unfinished - Pause >= Grains.SiloHealth.HangTime;

    public TimeSpan Of(SlowPart part) => part switch
    {
        SlowPart.Disk => Flush > Unfinished ? Flush : Unfinished,
        SlowPart.Process => Pause,
        _ => Network,
    };
}

/// <summary>How much longer than usual a round trip to a datacenter takes.</summary>
[GenerateSerializer, Immutable, Alias("MultiDc.LinkDelay")]
internal readonly record struct LinkDelay([property: Id(0)] DatacenterId To, [property: Id(1)] TimeSpan Excess);
