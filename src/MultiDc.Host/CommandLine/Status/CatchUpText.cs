using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Status;

/// <summary>Tells how much the replicas lack that are behind.</summary>
internal static class CatchUpText
{
    /// <summary>A line for each, with the most bytes first.</summary>
    public static string[] Lines(IEnumerable<ReplicaStatus> replicas) =>
        [.. replicas.SelectMany(static one => one.CatchUps ?? []).OrderByDescending(static one => one.BytesLeft).Select(Describe)];

    private static string Describe(ReplicaCatchUp one) =>
        $"{one.Replica} catches up from {(one.NeedsSnapshot ? "a snapshot" : "the log")}: "
        + (one.BytesLeft is { } bytes ? $"{ByteCount.Describe(bytes)} left" : "its size is not counted yet")
        + (one.SecondsLeft is { } seconds ? $", about {BalanceText.DescribeTime(TimeSpan.FromSeconds(seconds))}" : "")
        + (one.WriteBytesPerSecond is { } rate ? $"; writes are slowed to {ByteCount.Describe(rate)}/s" : "");
}
