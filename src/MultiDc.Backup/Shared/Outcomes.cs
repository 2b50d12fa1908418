using System.Text.Json;

namespace MultiDc.Backup.Shared;

/// <summary>In which words an outcome is told.</summary>
internal static class Outcomes
{
    /// <summary>What to do after an unknown outcome, if the command can be repeated.</summary>
    public const string RepeatAdvice = "It is safe to rerun the command: nothing is applied twice";

    /// <summary>Why a write is not known to have happened, in the words that all commands use.</summary>
    public static string Describe(WriteResult result) => result switch
    {
        Rejected rejected => Describe(rejected.Reason, rejected.Detail),
        Unknown unknown => $"unknown whether it happened: {unknown.Detail}",
        _ => throw new System.Diagnostics.UnreachableException(),
    };

    /// <summary>A time limit, as people read it.</summary>
    public static string Describe(TimeSpan time) => $"{time.TotalSeconds:0.#} s";

    /// <summary>Adds what to do now.</summary>
    public static Unknown Advise(Unknown outcome, string advice) => new($"{outcome.Detail.TrimEnd('.')}. {advice}");

    /// <summary>Why something was refused, in the words that all commands use.</summary>
    public static string Describe(RejectionReason reason, string detail) =>
        (IsUnavailable(reason) ? "unavailable" : "rejected")
        + $": {detail} ({JsonNamingPolicy.CamelCase.ConvertName(reason.ToString())})";

    /// <summary>True if no leader serves requests now, or if it is overloaded. Then it may help to try again.</summary>
    public static bool IsUnavailable(RejectionReason reason) =>
        reason is RejectionReason.Unavailable or RejectionReason.NotReady or RejectionReason.NotLeader or RejectionReason.Overloaded;
}
