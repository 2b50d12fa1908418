using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using MultiDc.Linearizability;

namespace MultiDc.Trials.Drills.Bank;

internal enum BankWork
{
    Transfer,

    /// <summary>A transaction on lists.</summary>
    Lists,

    /// <summary>A get or an append without a transaction.</summary>
    Plain,

    /// <summary>A read of all accounts at one moment.</summary>
    Audit,
}

/// <summary>An append to a list, or a read of it.</summary>
internal sealed record BankStep(string Key, long? Appended = null, long[]? Read = null);

/// <summary>What a client knows about one piece of work. Times are in nanoseconds since the start of the drill.</summary>
internal sealed record BankNote(long Id, BankWork Work, int Client, long Start)
{
    /// <summary>Null if the client was killed before it had an answer.</summary>
    public long? End { get; init; }

    public OperationResult Result { get; init; } = OperationResult.Unknown;

    public IReadOnlyList<BankStep> Steps { get; init; } = [];

    /// <summary>The sum that an audit has read.</summary>
    public long? Sum { get; init; }

    /// <summary>Why a transfer or an audit was rejected.</summary>
    public RejectionReason? Reason { get; init; }

    /// <summary>The exception that has ended the client.</summary>
    public string? Failure { get; init; }

    public ListTransaction ToTransaction() => new(Client, Start, End, Result, [.. Steps.Select(static ListStep (step) =>
        step.Appended is { } number ? new ListAppend(step.Key, number) : new ListRead(step.Key, step.Read!))]);
}

/// <summary>The notes of one process, a line each. A client notes a write before it sends it, so a kill loses no write.</summary>
internal sealed class BankJournal(string file) : IDisposable
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    private readonly Lock gate = new();
    private readonly FileStream stream = new(file, FileMode.Create, FileAccess.Write, FileShare.Read, bufferSize: 0);

    /// <summary>Returns the last note of each id. A line that a kill has torn does not count: its write was not sent.</summary>
    public static IEnumerable<BankNote> Read(string file) => File.ReadAllText(file).Split('\n').SkipLast(1)
        .Select(static line => JsonSerializer.Deserialize<BankNote>(line, Json)!)
        .GroupBy(static note => note.Id, static (_, notes) => notes.Last());

    public BankNote Add(BankNote note)
    {
        var line = Encoding.UTF8.GetBytes(JsonSerializer.Serialize(note, Json) + '\n');
        lock (gate)
        {
            stream.Write(line);
        }

        return note;
    }

    public void Dispose() => stream.Dispose();
}
