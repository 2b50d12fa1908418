using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Links;

public sealed class GatewayAddressTests : INameResolver
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider time = new();
    private readonly GatewayAddress gateway;
    private string[] answer = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
    private int lookups;

    public GatewayAddressTests() => gateway = new("gateways", 30000, Period, this, time);

    Task<IPAddress[]> INameResolver.ResolveAsync(string name)
    {
        lookups++;
        Assert.Equal("gateways", name);
        return answer.Length == 0
            ? throw new SocketException((int)SocketError.HostNotFound)
            : Task.FromResult<IPAddress[]>([.. answer.Select(IPAddress.Parse)]);
    }

    [Fact]
    public async Task An_address_that_works_is_kept_whatever_the_name_servers_answer()
    {
        Assert.Equal("127.0.0.1", await NextAsync());
        gateway.Works();
        answer = ["127.0.0.2", "127.0.0.3", "127.0.0.1"];
        time.Advance(Period);
        Assert.Equal("127.0.0.1", await NextAsync());
        Assert.Equal(1, lookups);
    }

    [Theory]
    [InlineData("127.0.0.2", 1)]
    [InlineData("127.0.0.1", 30)]
    public async Task The_pause_after_a_wrong_address_ends_as_soon_as_the_name_is_corrected(string later, int expectedSeconds)
    {
        answer = ["127.0.0.1"];
        await NextAsync();
        gateway.MoveOn();
        answer = [later];

        // Without a synchronization context, each step of the clock runs the continuation before it returns.
        var seconds = await Task.Run(() =>
        {
            var pause = gateway.WaitForUntriedAsync(30 * Period, default);
            var steps = 0;
            for (; !pause.IsCompleted && steps < 100; steps++)
            {
                time.Advance(Period);
            }

            return steps;
        });

        Assert.Equal(expectedSeconds, seconds);
        Assert.Equal(later, await NextAsync());
    }

    [Fact]
    public async Task Each_address_has_its_turn_and_then_the_name_is_looked_up_again()
    {
        var tried = new List<string>();
        for (var i = 0; i < 3; i++)
        {
            tried.Add(await NextAsync());
            Assert.False(gateway.HaveAllFailed);
            gateway.MoveOn();
        }

        Assert.True(gateway.HaveAllFailed);
        Assert.Equal(answer, tried);
        Assert.Equal(1, lookups);
        answer = ["127.0.0.9"];
        time.Advance(Period);
        Assert.Equal("127.0.0.9", await NextAsync());
        Assert.Equal(2, lookups);
    }

    [Fact]
    public async Task News_of_an_address_that_was_left_already_changes_nothing()
    {
        await NextAsync();
        gateway.MoveOn(IPAddress.Parse("127.0.0.1"));
        gateway.MoveOn(IPAddress.Parse("127.0.0.1"));
        gateway.MoveOn();
        Assert.Equal("127.0.0.2", await NextAsync());
    }

    [Fact]
    public async Task While_the_name_servers_are_away_the_last_addresses_count()
    {
        answer = ["127.0.0.1"];
        await NextAsync();
        gateway.MoveOn();
        answer = [];
        time.Advance(Period);
        Assert.Equal("127.0.0.1", await NextAsync());
        Assert.Equal(2, lookups);
    }

    [Fact]
    public async Task A_name_that_stands_for_nothing_is_named_and_looked_up_now_and_then()
    {
        answer = [];
        var problem = await Assert.ThrowsAsync<OrleansException>(gateway.GetGateways);
        Assert.StartsWith("the name gateways cannot be resolved: ", problem.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<OrleansException>(gateway.GetGateways);
        Assert.Equal(1, lookups);
        time.Advance(Period);
        answer = ["127.0.0.1"];
        Assert.Equal("127.0.0.1", await NextAsync());
    }

    [Fact]
    public async Task An_address_is_never_looked_up()
    {
        Assert.Equal("gwy.tcp://[::1]:5/0", (await new GatewayAddress("::1", 5, Period, this, time).GetGateways()).Single().ToString());
        Assert.Equal(0, lookups);
    }

    private async Task<string> NextAsync() => (await gateway.GetGateways()).Single().Host;
}
