using MultiDc.CommandLine;

namespace MultiDc.Comparison.Interfaces;

/// <summary>Warms the loads of an interface up, and then alternates between them. Each round reverses the order.</summary>
internal sealed class InterfaceRounds(int rounds, TimeSpan duration, TimeSpan warmUp, TextWriter progress)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <exception cref="CommandException">An operation has failed, or had a wrong result.</exception>
    public async Task<List<MeasuredRate>> RunAsync(IEnumerable<Load> loads)
    {
        var turns = loads.GroupBy(static load => load.Scenario).SelectMany(static rivals => rivals).ToList();
        foreach (var load in turns)
        {
            await MeasureAsync(load, warmUp, "warm-up");
        }

        List<MeasuredRate> rates = [];
        for (var round = 1; round <= rounds; round++)
        {
            foreach (var load in turns)
            {
                rates.Add(new(load.Scenario, load.System, await MeasureAsync(load, duration, $"round {round}")));
            }

            turns.Reverse();
        }

        foreach (var load in turns)
        {
            await RequireAsync(load, load.VerifyAsync(), Timeout);
        }

        return rates;
    }

    private static string NameOf(Load load) => $"{load.Scenario.Operation}, {load.Scenario.Input}, {load.System}";

    private static async Task RequireAsync(Load load, Task step, TimeSpan timeout)
    {
        try
        {
            await step.WaitAsync(timeout);
        }
        catch (Exception failure)
        {
            throw new CommandException(ExitCode.Unavailable, $"{NameOf(load)}: {failure}");
        }
    }

    private async Task<double> MeasureAsync(Load load, TimeSpan length, string label)
    {
        var turn = load.MeasureAsync(length);
        await RequireAsync(load, turn, length + Timeout);
        var rate = await turn;
        await progress.WriteLineAsync($"{label}: {NameOf(load)}: {rate:N1} per second");
        return rate;
    }
}
