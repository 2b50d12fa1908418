using System.Globalization;

namespace MultiDc;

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

    /// <summary>True if the silo has been slow for longer than a past event, such as a network partition, could explain.</summary>
    [Id(6)]
    public bool IsLasting { get; init; }

    /// <summary>The silo's state, as JSON names it.</summary>
    public string State => IsRecovering ? "recovering" : "degraded";

    /// <summary>A cause, as messages, JSON and metrics name it.</summary>
    public static string NameOf(SlowPart cause) => cause.ToString().ToLowerInvariant();

    /// <summary>Chooses one verdict for each slow silo. A silo that answers speaks for itself, because its own verdict is newest.</summary>
    /// <param name="reports">The silos that answer, with the verdicts that each of them knows.</param>
    public static Degradation[] Merge(IEnumerable<(DatacenterId Datacenter, string Silo, Degradation[]? Verdicts)> reports)
    {
        var bySilo = reports.ToLookup(static report => (report.Datacenter, report.Silo), static report => report.Verdicts ?? []);
        var credible =
            from reporter in bySilo
            from verdict in reporter.SelectMany(static verdicts => verdicts)
            let subject = (verdict.Datacenter, verdict.Silo)
            where subject == reporter.Key || !bySilo.Contains(subject)
            orderby verdict.IsRecovering, verdict.Datacenter, verdict.Silo
            select verdict;
        return [.. credible.DistinctBy(static verdict => (verdict.Datacenter, verdict.Silo))];
    }

    public bool IsAbout(DatacenterId datacenter, string silo) => Datacenter == datacenter && Silo == silo;

    /// <summary>The verdict in the words that all of MultiDc's tools use.</summary>
    public string Describe()
    {
        var name = Silo.StartsWith($"{Datacenter}/", StringComparison.Ordinal) ? Silo : $"{Datacenter}/{Silo}";
        if (IsRecovering)
        {
            return $"{name} is recovering: its {NameOf(Cause)} was slow";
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
