using System.Diagnostics;
using System.Globalization;
using MultiDc.Client;

namespace MultiDc.EndToEnd.Tests.Sizes;

/// <summary>Compares calls for random rows of all with calls for 10,000 of them, by turns. The puts write what is there already.</summary>
internal static class RandomCalls
{
    private const int FewRows = 10_000;
    private const int Callers = 256;
    private const int Rounds = 3;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(6);

    public static async Task CompareAsync(SizedSystem system, Rows rows)
    {
        await CompareAsync("gets", async number =>
            await system.Client.GetAsync(SizedSystem.Keyspace, rows.KeyOf(number)) is ReadServed { Entry: not null });
        await CompareAsync("puts", async number =>
            await system.Client.PutAsync(SizedSystem.Keyspace, rows.KeyOf(number), rows.ValueOf(number)) is Applied);

        async Task CompareAsync(string what, Func<int, Task<bool>> call)
        {
            for (var round = 0; round <= Rounds; round++)
            {
                var few = await MeasureAsync(system, what, FewRows, call);
                var all = await MeasureAsync(system, what, rows.Count, call);
                system.Tell($"{(round == 0 ? "cold " : "")}{what} a second: {few:0} for {FewRows} keys, {all:0} for all: {all / few:0.00}");
            }
        }
    }

    private static async Task<double> MeasureAsync(SizedSystem system, string what, int rows, Func<int, Task<bool>> call)
    {
        var callsBefore = ReadCounters(system, "syscr");
        var bytesBefore = ReadCounters(system, "read_bytes");
        var (startedAt, succeeded) = (Stopwatch.GetTimestamp(), 0);
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => Task.Run(async () =>
        {
            while (Stopwatch.GetElapsedTime(startedAt) < Turn)
            {
                Interlocked.Add(ref succeeded, await call(Random.Shared.Next(rows)) ? 1 : 0);
            }
        })));
        var rate = succeeded / Stopwatch.GetElapsedTime(startedAt).TotalSeconds;

        // The calls include those that the page cache serves. The bytes do not. Both include compactions.
        system.Tell($"{what} of {rows} keys, per operation in {string.Join('/', system.Silos.Select(static silo => silo.Name))}: "
            + $"{PerOperation("syscr", callsBefore)} read calls, {PerOperation("read_bytes", bytesBefore)} bytes read from disk");
        return rate;

        string PerOperation(string counter, double[] before) =>
            string.Join('/', ReadCounters(system, counter).Zip(before, (now, then) => $"{(now - then) / succeeded:0.##}"));
    }

    private static double[] ReadCounters(SizedSystem system, string name) =>
    [
        .. system.Silos.SelectMany(static silo => File.ReadLines($"/proc/{silo.Id}/io"))
            .Select(static line => line.Split(':'))
            .Where(parts => parts[0] == name)
            .Select(static parts => double.Parse(parts[1], CultureInfo.InvariantCulture)),
    ];
}
