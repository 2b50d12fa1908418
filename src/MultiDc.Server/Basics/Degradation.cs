using System.Globalization;

namespace MultiDc.Server.Basics;

/// <summary>What makes a silo slow. Silos exchange these numbers, so they must not change.</summary>
internal enum SlowPart
{
    Disk = 0,
    Process = 1,
    Network = 2,
}

/// <summary>The verdict that a silo is much slower than the others.</summary>
/// <param name="Datacenter">The silo's datacenter.</param>
/// <param name="Silo">Its name.</param>
/// <param name="Cause">The part that delays it most.</param>
/// <param name="Delay">That part's delay.</param>
/// <param name="Elsewhere">The same delay in the other silos.</param>
[GenerateSerializer, Immutable, Alias("MultiDc.Degradation")]
internal sealed record Degradation(
    [property: Id(0)] DatacenterId Datacenter, [property: Id(1)] string Silo, [property: Id(2)] SlowPart Cause,
    [property: Id(3)] TimeSpan Delay, [property: Id(4)] TimeSpan Elsewhere)
{
    /// <summary>True if the silo is quick again, but has not been so for long enough to get leaders.</summary>
    [Id(5)]
    public bool IsRecovering { get; init; }

    /// <summary>The verdict in the words that all of MultiDc's tools use.</summary>
    public string Describe()
    {
        var name = Silo.StartsWith($"{Datacenter}/", StringComparison.Ordinal) ? Silo : $"{Datacenter}/{Silo}";
        if (IsRecovering)
        {
            return $"{name} is recovering: its {Cause.ToString().ToLowerInvariant()} was slow";
        }

        var symptom = Cause switch
        {
            SlowPart.Disk => "flushes take",
            SlowPart.Process => "its process pauses for",
            _ => "its network adds",
        };
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{name} is degraded: {symptom} {Delay.TotalMilliseconds:N0} ms, and {Elsewhere.TotalMilliseconds:N0} ms elsewhere");
    }
}
