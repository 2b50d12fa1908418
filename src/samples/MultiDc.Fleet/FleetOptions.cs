using System.ComponentModel.DataAnnotations;

namespace MultiDc.Fleet;

/// <summary>The configuration section <c>Fleet</c>. It is checked at start.</summary>
internal sealed class FleetOptions
{
    /// <summary>Where this process runs.</summary>
    [Required]
    public string Datacenter { get; set; } = "dc1";

    /// <summary>A device that has not reported for this long is silent. Its reminder ticks twice in this time.</summary>
    [Range(2, 86_400)]
    public int SilenceSeconds { get; set; } = 10;

    /// <summary>How many devices this process makes up.</summary>
    [Range(0, 1_000)]
    public int SimulatedDevices { get; set; } = 8;
}
