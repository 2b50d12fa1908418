namespace MultiDc.Fleet;

/// <summary>What is known of a device. This is the state of its grain.</summary>
[GenerateSerializer, Immutable]
internal sealed record Device
{
    private const int KeptTemperatures = 24;

    [Id(0)]
    public string Name { get; init; } = "";

    /// <summary>How many of its reports were stored.</summary>
    [Id(1)]
    public long Reports { get; init; }

    /// <summary>Where its last report arrived.</summary>
    [Id(2)]
    public string Datacenter { get; init; } = "";

    [Id(3)]
    public bool IsSilent { get; init; }

    [Id(4)]
    public DateTimeOffset ReportedAt { get; init; }

    /// <summary>The last temperatures, with the newest at the end.</summary>
    [Id(5)]
    public double[] Celsius { get; init; } = [];

    public Device WithReport(string name, double celsius, string datacenter, DateTimeOffset now) => new()
    {
        Name = name,
        Reports = Reports + 1,
        Datacenter = datacenter,
        ReportedAt = now,
        Celsius = [.. Celsius.TakeLast(KeptTemperatures - 1), celsius],
    };
}
