using MultiDc.CommandLine.Commands;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Output;

/// <summary>How replicas are spread over silos, for people: the datacenters, their silos, what moves, and what is in the way.</summary>
internal static class BalanceText
{
    private const string Unknown = "unknown";

    public static void Write(TextWriter output, int? width, IReadOnlyList<(DatacenterId Datacenter, BalanceReport Report)> reports)
    {
        if (reports.Count == 0)
        {
            return;
        }

        TextTable.Write(
            output,
            width,
            ["DATACENTER", "BALANCE", "AT ONCE", "RATE", "MOVING", "LATER"],
            [.. reports.Select(static one => new[]
            {
                one.Datacenter.Value,
                one.Report.IsOn ? "on" : "off",
                $"{one.Report.MovesAtOnce}",
                one.Report.BytesPerSecond is { } rate ? $"{ByteCount.Describe(rate)}/s" : "-",
                $"{one.Report.Moves.Length}",
                $"{one.Report.Later}",
            })]);
        output.WriteLine();
        TextTable.Write(
            output,
            width,
            ["SILO", "REPLICAS", "STATE"],
            [.. reports.SelectMany(static one => one.Report.Silos, static (one, silo) => new[]
            {
                SiloName.Of(one.Datacenter, silo.Name).ToString(), $"{silo.Replicas}", StateOf(silo),
            })]);
        if (reports.Any(static one => one.Report.Moves.Length > 0))
        {
            output.WriteLine();
            TextTable.Write(
                output,
                width,
                ["REPLICA", "FROM", "TO", "PROGRESS", "COPIED", "LEFT"],
                [.. reports.SelectMany(static one => one.Report.Moves, static (one, move) => new[]
                {
                    move.Replica, NameOf(one.Datacenter, move.From), NameOf(one.Datacenter, move.To), move.Detail,
                    CopiedOf(move), move.TimeLeft is { } left ? DescribeTime(left) : "",
                })]);
        }

        var stuck = reports
            .SelectMany(static one => one.Report.Stuck, static (one, reason) => $"stuck in {one.Datacenter}: {reason}")
            .ToArray();
        if (stuck.Length > 0)
        {
            output.WriteLine();
            foreach (var line in stuck)
            {
                output.WriteLine(line);
            }
        }
    }

    private static string StateOf(SiloShare silo) => string.Join(", ", new[]
    {
        silo.IsRunning ? "" : "down", silo.IsLeaving ? "leaving" : "", silo.Weight == 1 ? "" : $"weight {silo.Weight}",
    }.Where(static part => part.Length > 0));

    private static string CopiedOf(ReplicaMove move) => move.CopiedBytes is not { } copied ? ""
        : move.TotalBytes is { } total ? $"{ByteCount.Describe(copied)} of {ByteCount.Describe(total)}"
        : ByteCount.Describe(copied);

    public static string DescribeTime(TimeSpan time) => time.TotalMinutes < 2 ? $"{Math.Ceiling(time.TotalSeconds):0} s"
        : time.TotalHours < 2 ? $"{time.TotalMinutes:0} min"
        : $"{time.TotalHours:0} h";

    private static string NameOf(DatacenterId datacenter, string? silo) =>
        silo is null ? Unknown : SiloName.Of(datacenter, silo).ToString();
}
