using System.CommandLine;
using MultiDc.CommandLine;

namespace MultiDc.Comparison.Processor;

/// <summary><c>processor</c>: the application's processor time for calls, writes and activations, beside plain Orleans.</summary>
internal static class ProcessorCommand
{
    private const int FirstPort = 11740;
    private const int MaxWarmUpRounds = 15;
    private const double WarmCompilerShare = 0.03;

    public static Command Create()
    {
        var settings = new Option<string>("--settings") { Description = "The file of 'multidc app create processor'.", Required = true };
        var cases = new Option<string[]>("--cases") { Description = "What is measured.", AllowMultipleArgumentsPerToken = true };
        var rounds = new Option<int>("--rounds") { Description = "Measured turns of each case.", DefaultValueFactory = _ => 5 };
        cases.AcceptOnlyFromAmong([.. ProcessorCase.All.Select(static one => one.Name)]);
        rounds.RequireRange(1, 1000);
        var command = new Command("processor", "Measures processor time alternately. infra/bench/processor.sh runs it.")
        {
            settings, cases, rounds,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var names = parsed.GetValue(cases) ?? [];
            ProcessorCase[] chosen = [.. ProcessorCase.All.Where(one => names is [] || names.Contains(one.Name))];
            await RunAsync(parsed.GetRequiredValue(settings), chosen, parsed.GetValue(rounds), parsed.InvocationConfiguration)
                .WaitAsync(stop);
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static async Task RunAsync(string settingsFile, ProcessorCase[] cases, int rounds, InvocationConfiguration console)
    {
        var own = SiloPair.OfMultiDc(FirstPort, settingsFile);
        var apart = SiloPair.OfOrleans(FirstPort + 2, isOneCluster: false);
        var joined = SiloPair.OfOrleans(FirstPort + 4, isOneCluster: true);
        await Task.WhenAll(own.StartAsync(), apart.StartAsync(), joined.StartAsync());
        List<string> rows = [];
        foreach (var one in cases)
        {
            var plain = one.Silo == SiloPair.Far ? joined : apart;
            await WarmUpAsync(one, own, plain, console.Error);
            List<Round> measured = [];
            while (measured.Count < rounds)
            {
                measured.Add(await MeasureAsync(one, own, plain, isOwnFirst: measured.Count % 2 == 0));
                console.Error.WriteLine($"{one.Name}: {measured[^1]}");
            }

            rows.Add(Summarize(one, measured));
        }

        console.Output.WriteLine("| case | MultiDc, µs | Orleans, µs | × | MultiDc, bytes | Orleans, bytes |");
        console.Output.WriteLine("|---|--:|--:|--:|--:|--:|");
        rows.ForEach(console.Output.WriteLine);
    }

    // .NET compiles a busy method several times, with pauses in between. So one quiet round proves nothing.
    private static async Task WarmUpAsync(ProcessorCase one, SiloPair own, SiloPair plain, TextWriter progress)
    {
        for (int done = 0, quiet = 0; done < MaxWarmUpRounds && quiet < 2; done++)
        {
            var round = await MeasureAsync(one, own, plain, isOwnFirst: true);
            quiet = round.CompilerShare < WarmCompilerShare ? quiet + 1 : 0;
            progress.WriteLine($"{one.Name}, warming up: {round}");
        }
    }

    private static async Task<Round> MeasureAsync(ProcessorCase one, SiloPair own, SiloPair plain, bool isOwnFirst)
    {
        var first = await one.MeasureAsync(isOwnFirst ? own : plain);
        var second = await one.MeasureAsync(isOwnFirst ? plain : own);
        return isOwnFirst ? new(first, second) : new(second, first);
    }

    private static string Summarize(ProcessorCase one, List<Round> rounds)
    {
        return $"| {one.Name} | {Median(static round => round.Own.Microseconds):N1} "
            + $"| {Median(static round => round.Plain.Microseconds):N1} "
            + $"| {Median(static round => round.Ratio):N2} "
            + $"({rounds.Min(static round => round.Ratio):N2} to {rounds.Max(static round => round.Ratio):N2}) "
            + $"| {Median(static round => round.Own.Bytes):N0} | {Median(static round => round.Plain.Bytes):N0} |";

        double Median(Func<Round, double> figure) => rounds.Select(figure).Order().ElementAt(rounds.Count / 2);
    }

    private sealed record Round(Cost Own, Cost Plain)
    {
        public double Ratio => Own.Microseconds / Plain.Microseconds;

        public double CompilerShare => Math.Max(Own.CompilerShare, Plain.CompilerShare);

        public override string ToString() =>
            $"{Own.Microseconds:N1} µs against {Plain.Microseconds:N1}, {Ratio:N2} times; compiling took up to {CompilerShare:P0}";
    }
}
