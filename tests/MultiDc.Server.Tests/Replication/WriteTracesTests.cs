using System.Diagnostics;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;

namespace MultiDc.Server.Tests.Replication;

public sealed class WriteTracesTests
{
    private static readonly DatacenterId[] Datacenters = [new("a"), new("b"), new("c")];
    private static readonly GroupMembers Members = new(Datacenters);

    /// <summary>The pump calls it for every message and every write.</summary>
    [Fact]
    public void Without_traces_it_allocates_nothing()
    {
        const int rounds = 1000;
        var traces = new WriteTraces(Members);
        LogEntry[] entries = [Entry(1)];
        var (heard, group) = (Accepted(1), Members.Configuration);
        Go();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < rounds; i++)
        {
            Go();
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, rounds);

        void Go()
        {
            traces.Add(entries[0].Id, null, group);
            traces.BeginFlush(entries);
            traces.EndFlush();
            traces.Hear(heard);
            traces.BeginApply(entries);
        }
    }

    /// <summary>While a datacenter is down, all writes wait for its follower.</summary>
    [Fact]
    public void Writes_that_only_wait_for_a_follower_take_no_place_from_others()
    {
        using var recording = new TraceRecording();
        var traces = new WriteTraces(Members);
        var slow = Add(traces, recording, 1);
        for (var index = 2UL; index < 1000; index++)
        {
            Add(traces, recording, index).Answer(new Applied(new(index)));
        }

        recording.Clear();
        traces.BeginFlush([Entry(1)]);
        traces.EndFlush();
        traces.BeginApply([Entry(1)]);
        slow.Answer(new Applied(new(1)));
        Assert.Equal(["wait", "flush", "apply", "replica write"], recording.Spans.Select(static span => span.OperationName));
    }

    /// <summary>Otherwise, while a follower is down, all other writes pay for the few that were traced.</summary>
    [Fact]
    public void A_flush_and_an_apply_are_told_only_to_writes_that_are_not_answered()
    {
        using var recording = new TraceRecording();
        var traces = new WriteTraces(Members);
        for (var index = 1UL; index <= 100; index++)
        {
            var trace = Add(traces, recording, index);
            traces.BeginApply([Entry(index)]);
            Assert.Equal(1, traces.OpenCount);
            traces.Hear(Accepted(index));
            trace.Answer(new Applied(new(index)));
        }

        Assert.Equal(100, recording.Named("follower").Length);
        traces.BeginApply([Entry(101)]);
        Assert.Equal(0, traces.OpenCount);

        // The other follower is back.
        traces.Hear(Accepted(60, follower: 2));
        traces.Hear(Accepted(100, follower: 2));
        var followers = recording.Named("follower").ToLookup(static span => span.ParentSpanId);
        Assert.Equal(100, followers.Count);
        Assert.All(followers, static ofOne => Assert.Equal(
            ["b", "c"], ofOne.Select(static span => span.GetTagItem("multidc.datacenter")).Order()));
    }

    /// <summary>Otherwise all that the pump ever does would belong to the trace of the request that has activated the replica.</summary>
    [Fact]
    public void A_pump_belongs_to_no_trace()
    {
        var seen = new HashSet<Activity?>();
        var first = new Activity("first request").Start();
        using var group = new PumpGroup(preferredLeaders: () =>
        {
            seen.Add(Activity.Current);
            return [];
        });
        first.Stop();
        group.ElectLeader();
        group.Tick(80);
        Assert.Null(Assert.Single(seen));
    }

    private static LogEntry Entry(ulong index) => new(new(new(1), new(index)), EntryKind.Command, default);

    private static AppendAccepted Accepted(ulong match, int follower = 1) =>
        new(GroupMembers.IdOf(Datacenters[follower]), GroupMembers.IdOf(Datacenters[0]), new(1), new(match));

    private static WriteTrace Add(WriteTraces traces, TraceRecording recording, ulong index)
    {
        var trace = WriteTrace.Begin(recording.Root, ReplicaAddress.Of(new("kv", 0), new(Datacenters[0])), TimeProvider.System)!;
        traces.Add(Entry(index).Id, trace, Members.Configuration);
        return trace;
    }
}
