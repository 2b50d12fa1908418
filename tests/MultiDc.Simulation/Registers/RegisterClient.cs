using System.Globalization;
using System.Text;
using MultiDc.Grains;
using MultiDc.Linearizability;

namespace MultiDc.Simulation.Registers;

/// <summary>A client of one proposer. It does one operation at a time, and tells the checks all that it learns.</summary>
internal sealed class RegisterClient(RegisterWorld world, SimulatedProposer proposer, int id)
{
    private static readonly byte[][] Keys = [[RegisterWorld.CounterKey], [RegisterWorld.TextKey]];

    private int valuesWritten;
    private string? lastText;

    public SimulatedProposer Proposer => proposer;

    /// <summary>Why its last operation has failed. Null if it has not.</summary>
    public string? Failure { get; private set; }

    /// <summary>Begins an operation on a key. When it has ended, calls back.</summary>
    public void Begin(int key, bool isRead, TimeSpan timeout, Action ended)
    {
        if (key == RegisterWorld.TextKey)
        {
            UseText(isRead ? OperationKind.Get
                : world.Random.PickOf(OperationKind.Put, OperationKind.Cas, OperationKind.Cas, OperationKind.Delete), timeout, ended);
        }
        else if (isRead)
        {
            var floor = world.Counter.Floor;
            Read(key, timeout, ended, text => world.Counter.Hear(long.Parse(text ?? "0", CultureInfo.InvariantCulture), floor));
        }
        else
        {
            var addition = world.Counter.Begin(proposer.Datacenter);
            Write(new AddOperation(Keys[key], addition.Delta), timeout, ended, result => world.Counter.End(addition, result));
        }
    }

    private void UseText(OperationKind kind, TimeSpan timeout, Action ended)
    {
        Operation begun = new()
        {
            Client = id, Kind = kind, Key = "text", Start = Now, Result = OperationResult.Unknown,
            Value = kind is OperationKind.Put or OperationKind.Cas ? $"{id}.{++valuesWritten}" : null,
            Expect = kind == OperationKind.Cas ? lastText : null,
        };
        if (kind == OperationKind.Get)
        {
            Read(RegisterWorld.TextKey, timeout, ended, text => world.History.Add(Ended(OperationResult.Ok, lastText = text)));
            return;
        }

        var (key, value) = (Keys[RegisterWorld.TextKey], Encoding.ASCII.GetBytes(begun.Value ?? ""));
        WriteOperation operation = kind == OperationKind.Put ? new PutOperation(key, value)
            : kind == OperationKind.Delete ? new DeleteOperation(key)
            : new CompareAndSetOperation(key, lastText is null ? default(ReadOnlyMemory<byte>?) : Encoding.ASCII.GetBytes(lastText), value);
        Write(operation, timeout, ended, result =>
        {
            lastText = result is Applied ? begun.Value : lastText;
            world.History.Add(result switch
            {
                Applied => Ended(OperationResult.Ok, kind == OperationKind.Cas ? "true" : null),
                Rejected { Reason: RejectionReason.PreconditionFailed } => Ended(OperationResult.Ok, "false"),
                Rejected => Ended(OperationResult.Fail, null),
                _ => begun,
            });
        });

        Operation Ended(OperationResult result, string? output) => begun with { End = Now, Result = result, Output = output };
    }

    private void Read(int key, TimeSpan timeout, Action ended, Action<string?> served) => proposer.Serve(
        (real, keyspace) => real.ReadAsync(keyspace, Keys[key], keyspace.Datacenters[0], timeout),
        result =>
        {
            if (result is ReadServed { Entry: var entry })
            {
                served(entry is null ? null : Encoding.ASCII.GetString(entry.Value.Span));
            }

            End(result, ended);
        });

    private void Write(WriteOperation operation, TimeSpan timeout, Action ended, Action<WriteResult> told) => proposer.Serve(
        (real, keyspace) => real.WriteAsync(keyspace, operation, timeout),
        result =>
        {
            told(result ?? new Unknown("its proposer has crashed"));
            End(result, ended);
        });

    private void End(object? result, Action ended)
    {
        if (world.Log is not null)
        {
            world.Say($"client {id} of proposer {proposer.Datacenter} hears {result ?? "of a crash"}");
        }

        (var kind, Failure) = result switch
        {
            ReadServed => (RegisterEvent.Read, null),
            Applied or Rejected { Reason: RejectionReason.PreconditionFailed } => (RegisterEvent.Applied, null),
            Rejected rejected => (RegisterEvent.Rejected, rejected.Detail),
            ReadRejected rejected => (RegisterEvent.Rejected, rejected.Detail),
            _ => (RegisterEvent.Unknown, (result as Unknown)?.Detail ?? "its proposer has crashed"),
        };
        world.Count(kind);

        // The proposer tells an exception as a failure, too.
        if (Failure?.StartsWith("more than", StringComparison.Ordinal) == true)
        {
            world.Count(RegisterEvent.Undecidable);
        }
        else if (result is not null && Failure?.StartsWith("no majority", StringComparison.Ordinal) == false)
        {
            world.Violations.Report("Exception", Failure);
        }

        ended();
    }

    private long Now => world.Events.Now.Ticks * TimeSpan.NanosecondsPerTick;
}
