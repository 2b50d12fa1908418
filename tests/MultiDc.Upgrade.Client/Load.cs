using System.Collections.Concurrent;
using System.Diagnostics;
using MultiDc.Client;
using MultiDc.Linearizability;

namespace MultiDc.Upgrade.Client;

/// <summary>Reads and writes of several clients on a few keys that other processes use too.</summary>
internal sealed class Load(IMultiDcClient client, int firstClient)
{
    private const string Keyspace = "default";
    private const int Keys = 12;
    private const int Workers = 4;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    // Without it, the load takes the processors from the silos that start.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentQueue<Operation> operations = new();
    private int nextClient = firstClient;

    /// <summary>Works until the input ends, then writes the history. Each line of the input is an order.</summary>
    public async Task RunAsync(TextReader input, Stream history)
    {
        using var stop = new CancellationTokenSource();
        Task[] workers = [.. Enumerable.Range(0, Workers).Select(_ => WorkAsync(stop.Token))];
        Console.WriteLine("running");
        while (await Task.Run(input.ReadLine) is { } order)
        {
            // A worker ends early only by an exception.
            await await Task.WhenAny(workers.Append(ObeyAsync(order)));
            Console.WriteLine($"done: {order}");
        }

        await stop.CancelAsync();
        await Task.WhenAll(workers);
        using var writer = new HistoryWriter(history);
        foreach (var operation in operations)
        {
            writer.Write(operation);
        }
    }

    // The monotonic clock of the machine, which all processes share.
    private static long Now => (long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency));

    private Task ObeyAsync(string order) => order.Split(' ') switch
    {
        ["work", var count] => UntilCountAsync(operations.Count + int.Parse(count)),
        ["tour"] => new Tour(client).RunAsync(),
        ["values", var round] => StoredValues.AdvanceAsync(client, int.Parse(round)),
        ["large", var keyspace, var round] => LargeState.AdvanceAsync(client, keyspace, int.Parse(round)),
        _ => throw new ArgumentException($"'{order}' is no order", nameof(order)),
    };

    private async Task UntilCountAsync(int count)
    {
        while (operations.Count < count)
        {
            await Task.Delay(Pause);
        }
    }

    private async Task WorkAsync(CancellationToken stop)
    {
        var number = Interlocked.Increment(ref nextClient);
        var random = new Random(number);
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            var key = $"upgrade/{random.Next(Keys)}";
            var value = $"{number}-{i}";
            var operation = new Operation { Client = number, Kind = OperationKind.Get, Key = key, Start = Now, Result = OperationResult.Unknown };
            var isKnown = true;
            switch (random.Next(4))
            {
                case 0:
                    operation = operation with { Kind = OperationKind.Put, Value = value };
                    isKnown = Add(operation, await client.PutAsync(Keyspace, key, value, Timeout, CancellationToken.None));
                    break;
                case 1 when await client.GetAsync(Keyspace, key, Timeout, CancellationToken.None) is ReadServed served:
                    var expected = served.Entry?.ValueText();
                    operation = operation with { Kind = OperationKind.Cas, Value = value, Expect = expected, Start = Now };
                    isKnown = Add(
                        operation, await client.CompareAndSetAsync(Keyspace, key, expected, value, Timeout, CancellationToken.None));
                    break;
                default:
                    var read = await client.GetAsync(Keyspace, key, Timeout, CancellationToken.None);
                    operations.Enqueue(operation with
                    {
                        End = Now,
                        Result = read is ReadServed ? OperationResult.Ok : OperationResult.Fail,
                        Output = (read as ReadServed)?.Entry?.ValueText(),
                    });
                    break;
            }

            // Operations of one client do not overlap, and one whose outcome is unknown has no end.
            number = isKnown ? number : Interlocked.Increment(ref nextClient);
            await Task.Delay(Pause, CancellationToken.None);
        }
    }

    private bool Add(Operation operation, WriteResult result)
    {
        var isCas = operation.Kind == OperationKind.Cas;
        operations.Enqueue(result switch
        {
            Applied => operation with { End = Now, Result = OperationResult.Ok, Output = isCas ? "true" : null },
            Rejected { Reason: RejectionReason.PreconditionFailed } => operation with { End = Now, Result = OperationResult.Ok, Output = "false" },
            Rejected => operation with { End = Now, Result = OperationResult.Fail },
            _ => operation,
        });
        return result is not Unknown;
    }
}
