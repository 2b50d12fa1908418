using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Measures the silos, their disks and the clients, and appends each sample to a file at once.</summary>
internal sealed class Sampler(LocalSystem system, string file, TimeSpan length)
{
    // A longer soak samples less often, so the samples have a bound too.
    private const int MostSamplesOfSeries = 2000;

    private readonly List<Sample> samples = [];
    private double seenAt;
    private double dueAt;

    public IReadOnlyList<Sample> Samples => samples;

    public void Begin() => File.WriteAllLines(file, [Sample.Header]);

    /// <summary>Takes samples if they are due. The notes are those of each datacenter's clients since the last call.</summary>
    public void Take(double seconds, IReadOnlyList<SoakNotes> notes, bool isLast)
    {
        var elapsed = seconds - seenAt;
        seenAt = seconds;
        if (seconds < dueAt && !isLast)
        {
            return;
        }

        dueAt = seconds + (length.TotalSeconds / MostSamplesOfSeries);
        string[] silos = [.. system.Datacenters.SelectMany(datacenter => system.Silos[datacenter])];
        Sample[] taken =
        [
            .. silos.SelectMany(silo => OfProcess(seconds, silo, system.ProcessIdOf(silo))),
            .. system.Store == "postgres"
                ? system.Datacenters.SelectMany(datacenter => OfDisk(seconds, $"{datacenter}-postgres", "data/base"))
                : silos.SelectMany(silo => OfDisk(seconds, silo, "store")),
            .. system.FullDatacenters.Zip(notes).SelectMany(pair => OfClients(seconds, $"{pair.First}-clients", pair.Second, elapsed)),
        ];
        samples.AddRange(taken);
        File.AppendAllLines(file, taken.Select(static sample => sample.ToLine()));
    }

    private static Sample[] OfClients(double seconds, string name, SoakNotes notes, double elapsed)
    {
        var (id, lengths) = (notes.ProcessId, notes.Operations.Select(OperationTimes.LengthOf));
        Sample[] latencies =
        [
            new(seconds, name, id, Measure.P50Ms, Pauses.Percentile(lengths, 50).TotalMilliseconds),
            new(seconds, name, id, Measure.P99Ms, Pauses.Percentile(lengths, 99).TotalMilliseconds),
        ];
        var served = notes.Operations.Count(static operation => operation.Result == OperationResult.Ok);
        return
        [
            .. OfProcess(seconds, name, id),
            .. notes.Operations.Count > 0 ? latencies : [],
            new(seconds, name, id, Measure.LiveHeapMiB, notes.LiveHeapBytes / Sample.MiB),
            new(seconds, name, id, Measure.OperationsPerSecond, served / elapsed),
        ];
    }

    private static Sample[] OfProcess(double seconds, string name, int id)
    {
        try
        {
            using var process = id == 0 ? null : Process.GetProcessById(id);
            return process is not { WorkingSet64: > 0, HandleCount: > 0 } ? [] :
            [
                new(seconds, name, id, Measure.MemoryMiB, (process.WorkingSet64 - FileBytesOf(id)) / Sample.MiB),
                new(seconds, name, id, Measure.Handles, process.HandleCount),
                new(seconds, name, id, Measure.Threads, process.Threads.Count),
            ];
        }
        catch (Exception exception) when (
            exception is ArgumentException or InvalidOperationException or IOException or Win32Exception or UnauthorizedAccessException)
        {
            // The process has ended. The plot shows a gap.
            return [];
        }
    }

    // The kernel may drop the pages of mapped files at any time. That would hide a leak of their size.
    private static long FileBytesOf(int id) => File.ReadLines($"/proc/{id}/status")
        .Where(static line => line.StartsWith("RssFile:", StringComparison.Ordinal))
        .Sum(static line => 1024 * long.Parse(line.Split(' ', '\t')[^2], CultureInfo.InvariantCulture));

    private Sample[] OfDisk(double seconds, string name, string folder)
    {
        try
        {
            var files = new DirectoryInfo(Path.Combine(system.Folder, name, folder)).EnumerateFiles("*", SearchOption.AllDirectories);
            return [new(seconds, name, 0, Measure.DiskMiB, files.Sum(static each => each.Length) / Sample.MiB)];
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            // The store has deleted a file meanwhile, so the sum would be wrong.
            return [];
        }
    }
}
