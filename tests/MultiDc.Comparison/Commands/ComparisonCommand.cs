using System.CommandLine;
using MultiDc.Comparison.Processor;

namespace MultiDc.Comparison.Commands;

/// <summary>The command line.</summary>
internal static class ComparisonCommand
{
    private const string Description = """
        Other systems under the load of 'multidc bench': the same loops, clients, keys, values and report. infra/bench/compare.sh runs it.

        Exit codes: those of multidc.
        """;

    public static RootCommand Create() => new(Description)
    {
        DotNextCommand.Create(),
        EtcdCommand.Create(),
        GrainCommand.Create(),
        InterfacesCommand.Create(),
        KahunaCommand.Create(),
        LatencyCommand.Create(),
        PostgresCommand.Create(),
        ProcessorCommand.Create(),
        QueriesCommand.Create(),
        StreamsCommand.Create(),
        TableCommand.Create(),
    };
}
