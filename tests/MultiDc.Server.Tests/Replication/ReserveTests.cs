using Microsoft.Extensions.DependencyInjection;
using MultiDc.Grains;
using MultiDc.Server.Basics;
using MultiDc.Server.Pump;
using MultiDc.Server.StateMachine;
using Orleans.Serialization;

namespace MultiDc.Server.Tests.Replication;

/// <summary>Requests with priority get through a full replica, within a bound of their own.</summary>
public sealed class ReserveTests
{
    [Fact]
    public void They_pass_a_full_inbox_and_go_first_until_the_reserve_is_full()
    {
        using var group = new PumpGroup(options: new() { MaxWaitingRequests = 1 });
        var leader = group.ElectLeader();
        var plain = Open(leader, hasPriority: false);
        AssertRefused(Open(leader, hasPriority: false));
        var read = leader.Pump!.ReadAsync(static _ => ValueTask.FromResult(true), static _ => false, hasPriority: true);
        var urgent = Enumerable.Range(1, ReplicaInbox.ReservedRequests - 1).Select(_ => Open(leader, hasPriority: true)).ToArray();
        AssertRefused(Open(leader, hasPriority: true));

        var last = Assert.IsType<Applied>(group.Settled(plain).Result).Revision.Value;
        Assert.True(group.Settled(read));
        Assert.All(urgent, one => Assert.True(Assert.IsType<Applied>(PumpGroup.Done(one).Result).Revision.Value < last));
    }

    [Fact]
    public void They_pass_the_limit_of_open_writes()
    {
        using var group = new PumpGroup(options: new() { MaxOpenProposals = 1 });
        var leader = group.ElectLeader();
        Task<ApplyResult>[] urgent = [Open(leader, hasPriority: true), Open(leader, hasPriority: true)];
        var plain = Open(leader, hasPriority: false);
        Assert.All(urgent, one => Assert.IsType<Applied>(group.Settled(one).Result));
        AssertRefused(plain);
    }

    [Fact]
    public void They_have_memory_when_other_writes_have_none()
    {
        var budget = new LogBudget(1200);
        using var share = budget.Join(static () => { });
        Assert.InRange(Enumerable.Range(0, 200).Count(_ => share.TryAddWrite(10)), 1, 40);
        Assert.InRange(Enumerable.Range(0, 200).Count(_ => share.TryAddWrite(10, hasPriority: true)), 15, 55);
    }

    [Fact]
    public void Their_mark_is_written_as_ever()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var serializer = services.GetRequiredService<Serializer>();
        Assert.Equal("20E8800000000000000000C1010103C101E0", Hex(new OpenSessionRequest(default) { HasPriority = true }));
        Assert.Equal(
            "20E820E80001E021E80001E0C101810000000000000000C101C101C10101030101C101E0",
            Hex(new WriteRequest(default, default, null!, default) { HasPriority = true }));
        Assert.Equal("20E84001810000000000000000C1010103010101010101C101E0", Hex(new ReadRequest(default, default) { HasPriority = true }));
        Assert.Equal(
            "20E84001C1010105810000000000000000C10101010101C1010101090301010301010101C1010101C10102010101C101E0",
            Hex(new ScanRequest(default, null, 1, default) { HasPriority = true }));

        string Hex<T>(T request) => Convert.ToHexString(serializer.SerializeToArray(request));
    }

    private static Task<ApplyResult> Open(Replica at, bool hasPriority) =>
        at.Pump!.ProposeAsync(KeyValueCommandCodec.Encode(OpenSessionCommand.Instance), hasPriority: hasPriority);

    private static void AssertRefused(Task<ApplyResult> write) =>
        Assert.Equal(RejectionReason.Overloaded, Assert.IsType<Rejected>(PumpGroup.Done(write).Result).Reason);
}
