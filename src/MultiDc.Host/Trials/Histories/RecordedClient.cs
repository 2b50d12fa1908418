using MultiDc.Client;
using MultiDc.Linearizability;
using MultiDc.Raft;

namespace MultiDc.Trials.Histories;

/// <summary>A client that runs one operation after the other, and records each. Operations that have started are not cancelled.</summary>
/// <param name="recorder">Records the operations.</param>
/// <param name="client">The client of MultiDc.</param>
/// <param name="timeout">The time limit of an operation.</param>
internal sealed class RecordedClient(HistoryRecorder recorder, IMultiDcClient client, TimeSpan timeout)
{
    private int number = recorder.NewNumber();
    private int written;

    public async Task<ReadResult> GetAsync(string key)
    {
        var start = recorder.Now;
        var result = await client.GetAsync(recorder.Keyspace, key, timeout);
        var end = recorder.Now;
        recorder.Add(
            new()
            {
                Client = number,
                Kind = OperationKind.Get,
                Key = key,
                Start = start,
                End = end,
                Result = result is ReadServed ? OperationResult.Ok : OperationResult.Fail,
                Output = (result as ReadServed)?.Entry?.ValueText(),
            },
            end,
            timeout);
        return result;
    }

    public Task<WriteResult> PutAsync(string key, string value) =>
        WriteAsync(OperationKind.Put, key, value, null, () => client.PutAsync(recorder.Keyspace, key, value, timeout));

    public Task<WriteResult> DeleteAsync(string key) =>
        WriteAsync(OperationKind.Delete, key, null, null, () => client.DeleteAsync(recorder.Keyspace, key, timeout));

    public Task<WriteResult> CompareAndSetAsync(string key, string? expected, string value) => WriteAsync(
        OperationKind.Cas, key, value, expected, () => client.CompareAndSetAsync(recorder.Keyspace, key, expected, value, timeout));

    /// <summary>
    /// Writes a new value. One of ten writes is a delete, three are compare-and-sets of the current value, and the others are puts.
    /// </summary>
    public async Task WriteAsync(string key, IRandomSource random)
    {
        var value = $"{number}-{++written}";
        switch (random.Next(0, 10))
        {
            case 0:
                await DeleteAsync(key);
                break;
            case <= 3 when await GetAsync(key) is ReadServed read:
                await CompareAndSetAsync(key, read.Entry?.ValueText(), value);
                break;
            default:
                await PutAsync(key, value);
                break;
        }
    }

    private async Task<WriteResult> WriteAsync(
        OperationKind kind, string key, string? value, string? expected, Func<Task<WriteResult>> write)
    {
        var start = recorder.Now;
        var result = await write();
        var end = recorder.Now;
        var operation = new Operation
        {
            Client = number,
            Kind = kind,
            Key = key,
            Value = value,
            Expect = expected,
            Start = start,
            End = end,
            Result = OperationResult.Ok,
        };
        recorder.Add(
            result switch
            {
                Applied => operation with { Output = kind == OperationKind.Cas ? "true" : null },
                Rejected { Reason: RejectionReason.PreconditionFailed } => operation with { Output = "false" },
                Rejected => operation with { Result = OperationResult.Fail },
                _ => operation with { Result = OperationResult.Unknown, End = null },
            },
            end,
            timeout);
        if (result is Unknown)
        {
            // The operation may still be in progress. So the next one belongs to another sequence.
            number = recorder.NewNumber();
        }

        return result;
    }
}
