namespace MultiDc.Host.Doctor;

/// <summary>How much a finding matters.</summary>
internal enum Severity
{
    /// <summary>The next incident stops shards or loses data, or something has stopped already.</summary>
    Critical,

    /// <summary>It makes an incident more likely or worse.</summary>
    Warning,

    /// <summary>Good to know. It may be intended, so it does not change the exit code.</summary>
    Note,
}

/// <summary>Something that would hurt in the next incident.</summary>
/// <param name="Severity">How much it matters.</param>
/// <param name="Check">The check that has found it, for programs.</param>
/// <param name="Text">What is wrong, and what follows from it.</param>
/// <param name="Remedy">The command that mends it, or what else to do.</param>
internal sealed record Finding(Severity Severity, string Check, string Text, string Remedy);

/// <summary>A check that could not be made.</summary>
/// <param name="Check">The check.</param>
/// <param name="Reason">Why not, and what would help.</param>
internal sealed record Unchecked(string Check, string Reason)
{
    /// <summary>True if the check was attempted and failed. False if it was not requested, or the silos' release lacks it.</summary>
    public bool HasFailed { get; init; }
}

/// <summary>What the doctor says.</summary>
/// <param name="Findings">What would hurt, worst first.</param>
/// <param name="Unchecked">What is not known.</param>
internal sealed record Diagnosis(IReadOnlyList<Finding> Findings, IReadOnlyList<Unchecked> Unchecked)
{
    /// <summary>True if something should be mended.</summary>
    public bool IsBad => Findings.Any(static finding => finding.Severity != Severity.Note);
}

/// <summary>The names of the checks, which programs see.</summary>
internal static class Check
{
    public const string Connection = "connection";
    public const string Settings = "settings";
    public const string Gateways = "gateways";
    public const string Links = "links";
    public const string Survival = "survival";
    public const string Copies = "copies";
    public const string Replicas = "replicas";
    public const string Leaders = "leaders";
    public const string Latency = "latency";
    public const string Shards = "shards";
    public const string Silos = "silos";
    public const string Balance = "balance";
    public const string Machines = "machines";
    public const string Disks = "disks";
    public const string Clocks = "clocks";
    public const string Releases = "releases";
    public const string Certificates = "certificates";
    public const string Access = "access";
    public const string Redis = "redis";
    public const string Backups = "backups";
    public const string Applications = "applications";
    public const string Indexes = "indexes";
    public const string Cpu = "cpu";
    public const string Health = "health";
    public const string Incomplete = "incomplete";
}
