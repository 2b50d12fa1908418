using System.Diagnostics;
using System.Net;
using Google.Protobuf;
using MultiDc.Comparison.Kahuna.Api;
using MultiDc.Comparison.Processes;
using MultiDc.Trials.Bench;

namespace MultiDc.Comparison.Kahuna;

/// <summary>Kahuna's persistent keys, through connections to one node that all logical clients share.</summary>
internal sealed class KahunaTarget(IPEndPoint node, int connectionCount, int[] processes, TimeSpan timeout) : IBenchTarget, IAsyncDisposable
{
    private readonly KahunaConnection[] connections = [.. Enumerable.Range(0, connectionCount).Select(_ => new KahunaConnection(node))];

    public string Name => "kahuna";

    public async ValueTask<OperationOutcome> PutAsync(
        int client, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        var set = new SetRequest { Key = Wrap(key), Value = Wrap(value), Condition = Condition.Always, Durability = Durability.Persistent };
        var answer = await CallAsync(client, new() { Kind = Kind.Set, Set = set }, cancellationToken).ConfigureAwait(false);
        return answer == Answer.Set ? OperationOutcome.Done : new($"unknown: {answer}");
    }

    public async ValueTask<OperationOutcome> GetAsync(int client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken)
    {
        var get = new GetRequest { Key = Wrap(key), Revision = -1, Durability = Durability.Persistent };
        return await CallAsync(client, new() { Kind = Kind.Get, Get = get }, cancellationToken).ConfigureAwait(false) switch
        {
            Answer.Got => OperationOutcome.Done,
            Answer.Absent => OperationOutcome.Absent,
            var other => new($"rejected: {other}"),
        };
    }

    public ValueTask<OperationOutcome> ScanAsync(int client, ReadOnlyMemory<byte> after, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<OperationOutcome> PingAsync(int client, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<IReadOnlyList<ServerUsage>> GetUsageAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<ServerUsage>>([.. processes.Select(
            static id => new ServerUsage($"{id}", ServerProcess.ReadProcessorTime(id), null, ServerProcess.ReadDiskBytes(id), null))]);

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in connections)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    // Both answers ask the client to try again, so they are no failures.
    private async Task<Answer> CallAsync(int client, Call request, CancellationToken cancellationToken)
    {
        var (connection, began) = (connections[client % connections.Length], Stopwatch.GetTimestamp());
        Answer answer;
        do
        {
            answer = await connection.CallAsync(request, timeout, cancellationToken).ConfigureAwait(false);
        }
        while (answer is Answer.MustRetry or Answer.WaitingForReplication && Stopwatch.GetElapsedTime(began) < timeout);
        return answer;
    }
}
