using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;

namespace MultiDc.Trials.Bench;

/// <summary><c>multidc bench WORKLOAD</c></summary>
internal static class BenchCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var arguments = new BenchArguments();
        var keyspace = ClientCommand.KeyspaceOption();
        var inBatches = new Option<bool>("--load-in-batches")
        {
            Description = "Write the initial keys in batches, which is faster for many keys. Not supported for registers or transfers.",
        };
        var leaders = new Option<string?>("--place-leaders")
        {
            Description = "Before measuring, assign the shard leaders to these datacenters round-robin. They stay there until the next "
                + "election, unless the keyspace's --leaders setting moves them. Not supported for registers or with access control.",
            HelpName = "dc,dc...",
        };
        var command = new Command(
            "bench",
            "Measure throughput, latency, and the resources that servers and client use. It writes keys that begin with "
            + $"'{BenchData.Prefix}', and does not delete them. Exits with code 5 if no operation succeeds, and with code 6 if transfers "
            + "change the total balance.");
        arguments.AddTo(command);
        command.Add(inBatches);
        command.Add(leaders);
        command.Add(keyspace);
        return command.Connected(surroundings, parsed => async (work, cancellationToken) =>
        {
            var target = new MultiDcTarget(work.Client, work.Links, parsed.GetRequiredValue(keyspace), work.Timeout);
            surroundings.HasStarted();
            var options = arguments.Of(parsed, work.Timeout);
            if (parsed.GetValue(leaders) is { } places)
            {
                await new LeaderPlacer(work.Client, work.Links, surroundings.Time, work.Timeout).PlaceAsync(
                    parsed.GetRequiredValue(keyspace), [.. places.Split(',').Select(static name => new DatacenterId(name))],
                    cancellationToken).ConfigureAwait(false);
            }

            var isTransfer = options.Workload.Other == OperationKind.Transfer;
            if (isTransfer)
            {
                await BenchKeyspace.RequireTransactionsAsync(work.Client, parsed.GetRequiredValue(keyspace), cancellationToken)
                    .ConfigureAwait(false);
            }

            if (options.Load && !isTransfer && parsed.GetValue(inBatches))
            {
                surroundings.Error.WriteLine($"loading {options.Keys:n0} keys with values of {options.ValueBytes:n0} bytes in batches");
                await new BatchLoader(work.Client, parsed.GetRequiredValue(keyspace), options).LoadAsync(cancellationToken)
                    .ConfigureAwait(false);
                options = options with { Load = false };
            }

            var report = await new BenchRun(options, target, surroundings.Time, surroundings.Error.WriteLine).RunAsync(cancellationToken)
                .ConfigureAwait(false);
            if (parsed.GetValue<bool>("--json"))
            {
                report.WriteJson(surroundings.Out);
            }
            else
            {
                report.Write(surroundings.Out);
            }

            return report.IsMeasured ? ExitCode.Done : ExitCode.Unavailable;
        });
    }
}
