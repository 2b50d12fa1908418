using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.Server.Pump;
using MultiDc.Server.Replicas;
using static MultiDc.Host.Tests.Splits.SplitSteps;

namespace MultiDc.Host.Tests.Splits;

/// <summary>After a restart, shards know their sizes only when they have counted their rows.</summary>
[Collection(Alone.Name)]
[Trait("Tier", "cluster")]
public sealed class SplitAfterRestartTests
{
    private CountLanes lanes = null!;

    [Fact]
    public async Task The_command_waits_until_the_rows_are_counted()
    {
        await using var cluster = await MultiDcTestCluster.StartAsync(new()
        {
            Datacenters = ["dc1"], ShardCount = 2, ConfigureSilo = silo => silo.Services.AddSingleton(CreateWithBusyLanes),
        });
        await cluster.Client.FillAsync("default", 40);
        await cluster.Silos[0].StopAsync();
        await cluster.Silos[0].StartAsync();
        await UntilAsync("a refusal", async () =>
            (await cluster.Client.PlanSplitAsync("default", new() { ShardCount = 4 })).Failure is Rejected refusal
            && refusal.Detail.Contains("their rows", StringComparison.Ordinal));

        using var output = new FirstLineWriter();
        using var limit = new CancellationTokenSource(Patience);
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = output, Error = output, ErrorIsTerminal = false, WorkingFolder = Path.GetTempPath(),
            Connect = (_, _, _) => Task.FromResult(new ClientConnection(cluster.Client, static () => ValueTask.CompletedTask)),
        };
        var command = MultiDcCommand.InvokeAsync(
            MultiDcCommand.Create(surroundings), ["keyspace", "split", "default", "--shards", "4", "--yes"], surroundings, limit.Token);
        await Task.WhenAny(output.FirstLine.Task, command);
        lanes.Large.Release();
        Assert.True(await command == (int)ExitCode.Done, $"{output}");
        Assert.Equal("waiting, because the shards are still counting their rows", await output.FirstLine.Task);
        Assert.Contains("has 4 shards", $"{output}", StringComparison.Ordinal);
    }

    private PumpResources CreateWithBusyLanes(IServiceProvider services)
    {
        var resources = ActivatorUtilities.CreateInstance<PumpResources>(services);
        lanes = resources.Counts;
        Assert.True(lanes.Large.Wait(0) && lanes.Paced.Wait(0));
        return resources;
    }

    private sealed class FirstLineWriter : StringWriter
    {
        public TaskCompletionSource<string?> FirstLine { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            FirstLine.TrySetResult(value);
        }
    }
}
