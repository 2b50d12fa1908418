using System.Globalization;
using System.Text.Json;

namespace MultiDc.Comparison.Results;

/// <summary>What is compared: the same load in the same network.</summary>
internal sealed record Cell(string Network, string Workload, int Clients);

/// <summary>One turn of one system: a file that infra/bench/compare.sh wrote, <c>NETWORK/WORKLOAD,CLIENTS,SYSTEM,NUMBER.json</c>.</summary>
internal sealed record Turn(Cell Cell, string System, TurnFigures Figures)
{
    public static Turn Read(string file)
    {
        if (Path.GetFileNameWithoutExtension(file).Split(',') is not [var workload, var clients, var system, _])
        {
            throw new FormatException($"{file} is not named WORKLOAD,CLIENTS,SYSTEM,NUMBER.json");
        }

        try
        {
            // It has one report for each load generator.
            var reader = new Utf8JsonReader(File.ReadAllBytes(file), new JsonReaderOptions { AllowMultipleValues = true });
            var reports = new List<TurnFigures>();
            while (reader.Read())
            {
                reports.Add(TurnFigures.Of(JsonElement.ParseValue(ref reader)));
            }

            return new(
                new(Path.GetFileName(Path.GetDirectoryName(Path.GetFullPath(file)))!, workload, int.Parse(clients, CultureInfo.InvariantCulture)),
                system,
                reports switch { [] => throw new FormatException("it is empty"), [var one] => one, _ => TurnFigures.Join(reports) });
        }
        catch (Exception exception) when (exception is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new FormatException($"{file} is no report of 'multidc bench --json': {exception.Message}", exception);
        }
    }

    public static IEnumerable<Turn> ReadAll(string folder) =>
        Directory.EnumerateFiles(folder, "*,*,*,*.json", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Select(Read);
}

/// <summary>The figures of one turn; null: not told.</summary>
internal sealed record TurnFigures(
    double OperationsPerSecond, double P50, double P95, double P99, double P999, double? ServerMicros, double? ClientMicros, double? ServerAllocated, double? DiskBytes, double? Flushes, double Failures)
{
    /// <summary>Of load generators that ran at the same time. Each percentile is the worst of theirs.</summary>
    public static TurnFigures Join(IReadOnlyList<TurnFigures> parts)
    {
        var rate = parts.Sum(static part => part.OperationsPerSecond);
        return new(
            rate,
            parts.Max(static part => part.P50),
            parts.Max(static part => part.P95),
            parts.Max(static part => part.P99),
            parts.Max(static part => part.P999),
            OfServers(static part => part.ServerMicros),
            PerSecond(static part => part.ClientMicros) / rate,
            OfServers(static part => part.ServerAllocated),
            OfServers(static part => part.DiskBytes),
            OfServers(static part => part.Flushes),
            parts.Sum(static part => part.Failures));

        // Each load generator has seen all that the servers used.
        double? OfServers(Func<TurnFigures, double?> figure) => PerSecond(figure) / parts.Count / rate;

        double? PerSecond(Func<TurnFigures, double?> figure) =>
            parts.Aggregate((double?)0, (sum, part) => sum + (figure(part) * part.OperationsPerSecond));
    }

    public static TurnFigures Of(JsonElement report)
    {
        var latency = report.GetProperty("latencyMs");
        return new(
            report.GetProperty("operationsPerSecond").GetDouble(),
            latency.GetProperty("p50").GetDouble(),
            latency.GetProperty("p95").GetDouble(),
            latency.GetProperty("p99").GetDouble(),
            latency.GetProperty("p99.9").GetDouble(),
            Figure("servers", "processorMicrosPerOperation"),
            Figure("client", "processorMicrosPerOperation"),
            Figure("servers", "allocatedBytesPerOperation"),
            Figure("servers", "diskBytesPerOperation"),
            Figure("servers", "flushesPerOperation"),
            report.GetProperty("failures").EnumerateObject().Sum(static failure => failure.Value.GetDouble())
                + report.GetProperty("unfinished").GetDouble() + report.GetProperty("notBegun").GetDouble());

        double? Figure(string of, string name) =>
            report.GetProperty(of) is { ValueKind: JsonValueKind.Object } use && use.GetProperty(name) is { ValueKind: JsonValueKind.Number } number ? number.GetDouble() : null;
    }
}
