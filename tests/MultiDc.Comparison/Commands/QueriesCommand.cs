using System.CommandLine;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.CommandLine;
using MultiDc.Comparison.Queries;
using MultiDc.OrleansProviders;

namespace MultiDc.Comparison.Commands;

/// <summary><c>queries</c>: grain indexes beside Orleans' ADO.NET provider with an index in PostgreSQL.</summary>
internal static class QueriesCommand
{
    private const int FirstPort = 11700;

    public static Command Create()
    {
        var multiDc = Connection("--multidc", "MultiDc's connection string.");
        var indexed = Connection("--postgres", "A database with Orleans' tables, for the indexed orders.");
        var plain = Connection("--postgres-plain", "Another one, for the orders without an index.");
        var rounds = new Option<int>("--rounds") { Description = "Measured turns of each workload.", DefaultValueFactory = _ => 5 };
        var many = new Option<int>("--many") { Description = "The larger number of grains.", DefaultValueFactory = _ => 200_000 };
        rounds.RequireRange(1, 1000);
        many.RequireRange(20, 10_000_000);
        var command = new Command("queries", "Measures indexes alternately. infra/bench/queries.sh runs it.")
        {
            multiDc, indexed, plain, rounds, many,
        };
        command.SetAction(async (parsed, stop) =>
        {
            await using var own = new MultiDcQuerySystem(
                FirstPort,
                services => services.ConfigureAll<MultiDcStorageOptions>(options => options.ConnectionString = parsed.GetValue(multiDc)));
            await using var peer = new AdoNetQuerySystem(FirstPort + 1, parsed.GetRequiredValue(indexed), parsed.GetRequiredValue(plain));
            var run = new QueryRounds([own, peer], parsed.InvocationConfiguration.Error, TimeProvider.System)
            {
                Rounds = parsed.GetValue(rounds),
                Many = parsed.GetValue(many),
            };
            WriteTable(parsed.InvocationConfiguration.Output, await run.RunAsync().WaitAsync(stop));
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static Option<string> Connection(string name, string description) =>
        new(name) { Description = description, HelpName = "text", Required = true };

    private static void WriteTable(TextWriter output, IReadOnlyList<QueryResult> results)
    {
        output.WriteLine("| workload | system | median | range |");
        output.WriteLine("|---|---|--:|--:|");
        foreach (var turns in results.GroupBy(static one => one.Workload).SelectMany(static all => all.GroupBy(one => one.System)))
        {
            double[] values = [.. turns.Select(static turn => turn.Value).Order()];
            var median = values[values.Length / 2];
            output.WriteLine($"| {turns.First().Workload} | {turns.Key} | {median:N1} | {values[0]:N1} to {values[^1]:N1} |");
        }
    }
}
