using MultiDc.CommandLine;
using MultiDc.Comparison.Interfaces;

namespace MultiDc.Comparison.Tests;

/// <summary>The benchmark of all interfaces, without any server.</summary>
public sealed class InterfaceTests
{
    [Fact]
    public void The_table_compares_medians_with_the_fastest_peer_and_begins_with_the_worst_ratio()
    {
        using var output = new StringWriter();

        InterfaceTable.Write(
            output,
            [
                .. Rates("put", "MultiDc", 3000, 9000, 4000), .. Rates("put", "slow", 500, 8000, 600),
                .. Rates("put", "fast", 2000, 3000, 1000), .. Rates("get", "fast", 40, 10, 20), .. Rates("get", "MultiDc", 4, 5, 6),
            ]);

        Assert.Equal(
            [
                "| get | 1 B | **0.25** (0.10 to 0.50) | 5.0 | 20.0 | fast |",
                "| put | 1 B | **2.00** (1.50 to 4.00) | 4,000 | 2,000 | fast; slow has 600 |",
            ],
            output.ToString().Split(output.NewLine, StringSplitOptions.RemoveEmptyEntries).Skip(2));

        static IEnumerable<MeasuredRate> Rates(string operation, string system, params double[] rounds) =>
            rounds.Select(rate => new MeasuredRate(new(operation, "1 B"), system, rate));
    }

    [Fact]
    public async Task A_store_that_acknowledges_puts_but_drops_them_fails_the_run()
    {
        var values = new Dictionary<string, ReadOnlyMemory<byte>>();
        var forgetful = new ValueStore(
            "forgetful", (key, value) => Task.FromResult(values.TryAdd(key, value)), key => Task.FromResult(values[key]));
        var loads = await ValueLoads.PrepareAsync("Client", callers: 1, forgetful);
        var rounds = new InterfaceRounds(rounds: 1, TimeSpan.Zero, TimeSpan.Zero, TextWriter.Null);

        var failure = await Assert.ThrowsAsync<CommandException>(() => rounds.RunAsync(loads));

        Assert.Contains("forgetful", failure.Message, StringComparison.Ordinal);
        Assert.Contains(nameof(InvalidDataException), failure.Message, StringComparison.Ordinal);
    }
}
