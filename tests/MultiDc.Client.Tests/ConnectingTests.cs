using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Ring;
using MultiDc.Routing.Shards;
using MultiDc.Testing.Time;
using static MultiDc.Client.Tests.FakeDatacenters;

namespace MultiDc.Client.Tests;

/// <summary>A client that has just been started, or reaches not all datacenters, or the wrong ones.</summary>
public sealed class ConnectingTests : IDisposable
{
    private static readonly RingSnapshot TheRing = RingSnapshot.Empty.WithKeyspace(new("orders", 1, [A, B, C]));
    private readonly FakeDatacenters world = new() { Ring = static _ => Task.FromResult<RingSnapshot?>(TheRing) };
    private readonly FakeTimeProvider time = new();
    private readonly ShardRouter router;
    private readonly IMultiDcClient client;

    public ConnectingTests()
    {
        router = new(world, new(), time, static () => 0.5, NullLogger<ShardRouter>.Instance);
        client = new MultiDcClient(world, new(world, time, NullLogger<RingCache>.Instance), router, new(), time, static () => 0.5);
    }

    public static TheoryData<string> Calls => ["put", "create", "alter", "drop", "list", "ring"];

    public void Dispose() => router.Dispose();

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task Every_call_waits_until_a_datacenter_is_connected(string call)
    {
        DrivenTime.Begin();
        world.NotConnected.UnionWith([A, B, C]);
        var asked = AskAsync(call);
        await time.DriveAsync(() => Task.WhenAny(asked, Task.Delay(TimeSpan.FromSeconds(1), time)));
        Assert.False(asked.IsCompleted);
        world.NotConnected.Clear();
        Assert.True((await time.DriveAsync(() => asked)).Result);
    }

    [Theory]
    [InlineData("list")]
    [InlineData("ring")]
    public async Task A_ring_that_every_datacenter_returns_late_is_still_an_answer(string call)
    {
        DrivenTime.Begin();
        world.Ring = async _ =>
        {
            await Task.Delay(TimeSpan.FromSeconds(1.5), time);
            return TheRing;
        };

        Assert.True((await time.DriveAsync(() => AskAsync(call))).Result);
    }

    [Theory]
    [InlineData("list")]
    [InlineData("ring")]
    public async Task The_ring_is_requested_again_if_the_only_connected_datacenter_fails(string call)
    {
        DrivenTime.Begin();
        world.NotConnected.UnionWith([B, C]);
        var calls = 0;
        world.Ring = _ => ++calls == 1 ? Task.FromException<RingSnapshot?>(new IOException()) : Task.FromResult<RingSnapshot?>(TheRing);

        Assert.True((await time.DriveAsync(() => AskAsync(call))).Result);
    }

    [Theory]
    [MemberData(nameof(Calls))]
    public async Task And_no_longer_than_its_time_out(string call)
    {
        world.NotConnected.UnionWith([A, B, C]);
        var (done, took) = await time.DriveAsync(() => AskAsync(call));
        Assert.False(done);
        Assert.InRange(took, TimeSpan.FromSeconds(9), TimeSpan.FromSeconds(11));
    }

    [Fact]
    public async Task A_change_of_keyspaces_waits_for_a_leader_as_a_write_does()
    {
        var refusals = 0;
        world.DefineKeyspace = (_, _) =>
            Task.FromResult<WriteResult>(++refusals <= 7 ? new Rejected(RejectionReason.Unavailable, "no leader") : new Applied(new(1)));
        Assert.IsType<Applied>((await time.DriveAsync(() => client.CreateKeyspaceAsync("new", 1))).Result);
    }

    [Fact]
    public async Task Another_system_is_refused_at_once_with_both_names()
    {
        world.NotConnected.UnionWith([A, B, C]);
        world.Down.UnionWith([A, B, C]);
        world.Refusal = "it belongs to system 'shop', and MultiDc:ClusterId is 'staging' here";
        var refused = Assert.IsType<Rejected>(await client.PutAsync("orders", "k", "v"));
        Assert.Equal(RejectionReason.InvalidArgument, refused.Reason);
        Assert.Contains("'shop'", refused.Detail, StringComparison.Ordinal);
        Assert.Contains("'staging'", refused.Detail, StringComparison.Ordinal);
        Assert.IsType<Rejected>(await client.CreateKeyspaceAsync("new", 1));
    }

    [Fact]
    public async Task Who_is_missing_is_told_at_once_when_nobody_passes_requests_on()
    {
        world.Unknown.UnionWith([B, C]);
        world.Write = static (_, _) => Task.FromResult<WriteResult>(new Rejected(RejectionReason.NotLeader, "another leads", C));
        world.Read = static (_, _) => Task.FromResult<ReadResult>(new ReadRejected(RejectionReason.NotLeader, "another leads", C));
        var (written, took) = await time.DriveAsync(() => client.PutAsync("orders", "k", "v"));
        const string Missing = "is led in datacenter c. This client has no gateway there";
        Assert.Contains(Missing, Assert.IsType<Rejected>(written).Detail, StringComparison.Ordinal);
        Assert.Contains(Missing, Assert.IsType<ReadRejected>(await client.GetAsync("orders", "k")).Detail, StringComparison.Ordinal);
        Assert.InRange(took, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task Who_waits_in_vain_is_told_whether_silos_are_missing_or_the_first_start()
    {
        world.Ring = static _ => Task.FromResult<RingSnapshot?>(null);
        Assert.Contains("a: it is up, but the system is not ready", await RefusalAsync(), StringComparison.Ordinal);
        world.Down.UnionWith([A, B, C]);
        world.NotConnected.UnionWith([A, B, C]);
        Assert.Contains("Check that the silos run, and that Gateways lists", await RefusalAsync(), StringComparison.Ordinal);

        async Task<string> RefusalAsync() =>
            Assert.IsType<Rejected>((await time.DriveAsync(() => client.PutAsync("orders", "k", "v"))).Result).Detail ?? "";
    }

    private async Task<bool> AskAsync(string call) => call switch
    {
        "put" => await client.PutAsync("orders", "k", "v") is Applied,
        "create" => await client.CreateKeyspaceAsync("new", 1) is Applied,
        "alter" => await client.AlterKeyspaceAsync("orders", new() { MaxValueBytes = 5 }) is Applied,
        "drop" => await client.DropKeyspaceAsync("orders") is Applied,
        "list" => await client.ListKeyspacesAsync() is not null,
        _ => await client.GetRingAsync() is not null,
    };
}
