using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Raft.Paxos;
using MultiDc.Server.Registers;

namespace MultiDc.Registers.Tests;

/// <summary>
/// The clock stands still during each operation. So one that ends has waited for no time limit, and for no lost datacenter.
/// </summary>
public sealed class ProposerTests : IAcceptorLinks
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Guard = TimeSpan.FromMinutes(1);
    private static readonly byte[] Key = "k"u8.ToArray();

    private readonly FakeTimeProvider time = new();
    private readonly Acceptor[] acceptors = [Acceptor.Initial, Acceptor.Initial, Acceptor.Initial];
    private readonly List<string> phases = [];
    private readonly KeyspaceDescriptor keyspace =
        new("flags", 1, [new("a"), new("b"), new("c")]) { HasRegisters = true, AcceptorGeneration = 2, FirstIndex = 100 };

    private Func<int, AcceptorRequest, bool> isLost = static (_, _) => false;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task No_operation_waits_for_a_datacenter_that_is_silent(int lost)
    {
        using Proposer here = NewProposer(), there = NewProposer();
        Assert.Equal(("Prepare Accept", "101"), await WriteAsync(here, new AddOperation(Key, 1)));
        isLost = (acceptor, _) => acceptor == lost;
        Assert.Equal(("Accept", "102"), await WriteAsync(here, new AddOperation(Key, 1)));
        Assert.Equal(("Peek", "2"), await ReadAsync(there));
        Assert.Equal(("Prepare Accept", "103"), await WriteAsync(there, new CompareAndSetOperation(Key, "2"u8.ToArray(), "x"u8.ToArray())));
        Assert.Equal(("Accept Prepare Accept", "NotAnInteger"), await WriteAsync(here, new AddOperation(Key, 1)));

        // The one that returns has missed all that. The read brings it up to date.
        isLost = (acceptor, _) => acceptor == (lost + 1) % 3;
        Assert.Equal(("Peek Accept", "x"), await ReadAsync(there));
        Assert.Equal(("Accept", "104"), await WriteAsync(here, new DeleteOperation(Key)));
        Assert.Equal(("Peek", "absent"), await ReadAsync(here));
    }

    [Theory]
    [InlineData(typeof(Prepare), "Unavailable")]
    [InlineData(typeof(Accept), "unknown")]
    public async Task Without_a_majority_a_write_is_rejected_only_if_no_accept_has_carried_it(Type lostRequest, string outcome)
    {
        using var proposer = NewProposer();
        var asked = new TaskCompletionSource();
        isLost = (acceptor, request) => acceptor > 0 && request.GetType() == lostRequest && (asked.TrySetResult() || true);
        var first = proposer.WriteAsync(keyspace, new AddOperation(Key, 1), Limit);
        await asked.Task.WaitAsync(Guard);
        var behind = proposer.WriteAsync(keyspace, new AddOperation(Key, 10), Limit);
        time.Advance(Limit);
        Assert.Equal((outcome, "Unavailable"), (TextOf(await first.WaitAsync(Guard)), TextOf(await behind.WaitAsync(Guard))));
    }

    [Fact]
    public async Task Too_many_requests_are_refused_at_once()
    {
        using var proposer = NewProposer();
        isLost = static (_, _) => true;
        var put = new PutOperation(Key, new byte[RegisterLimits.MaxValueBytes]);
        Task<WriteResult>[] writes =
            [.. Enumerable.Range(0, (int)(Proposer.MaxPendingBytes / put.Value.Length))
                .Select(_ => proposer.WriteAsync(keyspace, put, Limit))];
        Assert.Equal("Overloaded", TextOf(await writes[^1].WaitAsync(Guard)));
        Assert.False(writes[0].IsCompleted);
    }

    Task<(AcceptorReply? Reply, string? Problem)> IAcceptorLinks.AskAsync(
        KeyspaceDescriptor keyspace, int acceptor, ReadOnlyMemory<byte> key, byte[] request)
    {
        lock (acceptors)
        {
            var asked = PaxosCodec.Decode<AcceptorRequest>(request);
            if (acceptor == 0)
            {
                phases.Add(asked.GetType().Name);
            }

            if (isLost(acceptor, asked))
            {
                return new TaskCompletionSource<(AcceptorReply?, string?)>().Task;
            }

            (acceptors[acceptor], var reply) = acceptors[acceptor].Handle(asked);
            return Task.FromResult<(AcceptorReply?, string?)>((reply, null));
        }
    }

    private Proposer NewProposer() => new(() => new(new(2), [], [keyspace]), this, time, null);

    private async Task<(string Phases, string Result)> WriteAsync(Proposer proposer, WriteOperation operation) =>
        await RunAsync(async () => TextOf(await proposer.WriteAsync(keyspace, operation, Limit)));

    private Task<(string Phases, string Value)> ReadAsync(Proposer proposer) => RunAsync(async () =>
        Assert.IsType<ReadServed>(await proposer.ReadAsync(keyspace, Key, new("a"), Limit)).Entry is { } entry
            ? Encoding.UTF8.GetString(entry.Value.Span) : "absent");

    private async Task<(string, string)> RunAsync(Func<Task<string>> operation)
    {
        time.Advance(TimeSpan.FromSeconds(1));
        phases.Clear();
        var result = await operation().WaitAsync(Guard);
        return (string.Join(' ', phases), result);
    }

    private static string TextOf(WriteResult result) =>
        result switch { Applied applied => $"{applied.Revision.Value}", Rejected rejected => $"{rejected.Reason}", _ => "unknown" };
}
