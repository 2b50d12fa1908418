using System.Text;
using MultiDc.Grains;
using MultiDc.Linearizability;
using MultiDc.Server.StateMachine;

namespace MultiDc.Simulation.Availability;

/// <summary>Checks safety by comparing the committed logs with what the clients were told. Each value begins with a unique ID.</summary>
internal sealed class WriteLedger(AvailabilityWorld world)
{
    private readonly Dictionary<ShardId, ulong> applied = [];
    private readonly Dictionary<int, Committed> committed = [];
    private readonly Dictionary<int, Call> puts = [];
    private readonly List<Operation> history = [];

    public bool MayHaveLostMessages { get; set; }

    public byte[] NewValue(int bytes)
    {
        var value = new byte[bytes];
        BitConverter.GetBytes(world.NextNumber()).CopyTo(value, 0);
        return value;
    }

    public void NoteApplied(ShardId shard, LogImage log, ulong upTo)
    {
        for (var index = applied.GetValueOrDefault(shard) + 1; index <= upTo; index++)
        {
            applied[shard] = index;
            var entry = log.Entries[(int)(index - log.StartIndex - 1)];
            if (entry.Kind == EntryKind.Command
                && KeyValueCommandCodec.Decode(entry.Payload) is WriteCommand { Operation: PutOperation put } write)
            {
                NoteCommitted(shard, IdOf(put.Value), new(entry.Id, write.Session, write.Sequence));
            }
        }
    }

    public void NotePut(Call call, PutOperation put)
    {
        puts.Add(IdOf(put.Value), call);
        if (call.Kind == CallKind.Put)
        {
            history.Add(OperationOf(call, OperationKind.Put, put.Key) with { Value = $"{IdOf(put.Value)}" });
        }
    }

    public void NoteGet(Call call, ReadOnlyMemory<byte> key)
    {
        var operation = OperationOf(call, OperationKind.Get, key);
        if (call.Result is ReadServed { Entry: { } entry })
        {
            RequireFirstEntry(IdOf(entry.Value), entry.ModifyRevision, call);
            operation = operation with { Output = $"{IdOf(entry.Value)}" };
        }

        history.Add(operation);
    }

    /// <summary>Call this at the end, when late writes have landed.</summary>
    public void Check()
    {
        foreach (var (id, call) in puts)
        {
            if (call.Result is Applied done)
            {
                RequireFirstEntry(id, done.Revision, call);
            }
            else if (call.Result is Rejected && committed.TryGetValue(id, out var first))
            {
                world.Report("RejectedIsFinal", $"entry {first.Entry} holds a rejected write: {call}");
            }
        }

        switch (LinearizabilityChecker.Check(history))
        {
            case Violation violation:
                world.Report(nameof(LinearizableHistory), violation.Explain());
                break;
            case Undecided undecided:
                world.Report(nameof(LinearizableHistory), undecided.Explain());
                break;
        }
    }

    private static int IdOf(ReadOnlyMemory<byte> value) => BitConverter.ToInt32(value.Span);

    private Operation OperationOf(Call call, OperationKind kind, ReadOnlyMemory<byte> key) => new()
    {
        Client = history.Count,
        Kind = kind,
        Key = Encoding.UTF8.GetString(key.Span),
        Start = call.Start.Ticks * TimeSpan.NanosecondsPerTick,
        End = call.Result is Unknown ? null : call.End.Ticks * TimeSpan.NanosecondsPerTick,
        Result = call.Result switch
        {
            Applied or ReadServed => OperationResult.Ok,
            Unknown => OperationResult.Unknown,
            _ => OperationResult.Fail,
        },
    };

    private void NoteCommitted(ShardId shard, int id, Committed copy)
    {
        if (committed.TryAdd(id, copy))
        {
            return;
        }

        var first = committed[id];
        world.Note("WriteLoggedAgain", shard, copy.Entry);
        if (first.Session != copy.Session || first.Sequence != copy.Sequence)
        {
            world.Report("AppliedOnce", $"{shard} has one write as {first} and as {copy}");
        }
        else if (first.Entry.Term == copy.Entry.Term && !MayHaveLostMessages)
        {
            world.Report("LoggedOnce", $"one leader of {shard} has appended a write as {first.Entry} and again as {copy.Entry}");
        }
    }

    private void RequireFirstEntry(int id, Revision revision, Call call)
    {
        var first = committed.GetValueOrDefault(id);
        if (first?.Entry.Index.Value != revision.Value)
        {
            world.Report("AppliedOnce", $"{call} and saw revision {revision}, but the write was first committed as '{first?.Entry}'");
        }
    }

    private sealed record Committed(EntryId Entry, SessionId Session, SessionSequence Sequence);
}
