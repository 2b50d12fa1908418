using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Connecting;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Splits;

/// <summary>Three datacenters with rights enforced. The first has two silos.</summary>
public sealed class SplitCluster : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync() => Cluster = await MultiDcTestCluster.StartAsync(new()
    {
        ShardCount = 2, ExtraSiloIn = ["dc1"], UseTls = true,
    });

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

internal static class SplitSteps
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Runs a command line. Returns all that it has printed.</summary>
    public static async Task<string> RunAsync(this IMultiDcClient client, string line, ExitCode expected = ExitCode.Done)
    {
        using var output = new StringWriter();
        using var limit = new CancellationTokenSource(Patience);
        var both = TextWriter.Synchronized(output);
        var surroundings = new Surroundings
        {
            In = Stream.Null, Out = both, Error = both, ErrorIsTerminal = false, WorkingFolder = Path.GetTempPath(),
            Connect = (_, _, _) =>
                Task.FromResult(new ClientConnection(client, static () => ValueTask.CompletedTask) { Links = client.Links }),
        };
        var exitCode = await MultiDcCommand.InvokeAsync(MultiDcCommand.Create(surroundings), line.Split(' '), surroundings, limit.Token);
        Assert.True(exitCode == (int)expected, $"{line}: {(ExitCode)exitCode}: {output}");
        return output.ToString();
    }

    public static Task FillAsync(this IMultiDcClient client, string keyspace, int keys, string value = "first") => Parallel.ForAsync(
        0, keys, new ParallelOptions { MaxDegreeOfParallelism = 100 },
        async (number, stop) => Assert.IsType<Applied>(await client.PutAsync(keyspace, $"row/{number:0000}", value, Patience, stop)));

    public static async Task<string[]> RowsAsync(this IMultiDcClient client, string keyspace) =>
        await client.ScanAsync(keyspace, "row/").Select(static entry => $"{entry.KeyText()}={entry.ValueText()}").ToArrayAsync();

    public static Task<KeyspaceDescriptor> UntilAsync(this IMultiDcClient client, string name, Func<KeyspaceDescriptor, bool> isSo) =>
        Testing.Cluster.Poll.UntilAsync(
            name, async () => (await client.ListKeyspacesAsync())!.Single(one => one.Name == name), isSo,
            static one => $"{one.ShardCount} shards, {one.Split}", Patience);

    public static Task UntilAsync(string what, Func<Task<bool>> isSo) =>
        Testing.Cluster.Poll.UntilAsync(what, isSo, static holds => holds, static _ => "not yet", Patience);
}
