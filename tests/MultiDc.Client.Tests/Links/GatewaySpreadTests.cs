using Microsoft.Extensions.Time.Testing;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Links;

/// <summary>With 200 clients and 30 gateways, no gateway gets three times its share.</summary>
public sealed class GatewaySpreadTests
{
    private const int Clients = 200;
    private const int Gateways = 30;

    private readonly FakeTimeProvider time = new();
    private readonly HashSet<int> up = [.. Enumerable.Range(0, Gateways)];
    private readonly GatewayChoice[] clients;

    public GatewaySpreadTests()
    {
        var random = new Random(1);
        clients = [.. Enumerable.Range(0, Clients).Select(_ => GatewayChoice.InRandomOrder(Gateways, time, random))];
    }

    [Fact]
    public void Clients_spread_over_gateways_that_all_answer() => RequireSpread();

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void Clients_spread_although_their_connections_open_in_the_order_of_the_list(int secondsEach)
    {
        up.Clear();
        Call();
        for (var gateway = 0; gateway < Gateways; gateway++)
        {
            time.Advance(TimeSpan.FromSeconds(secondsEach));
            up.Add(gateway);
            Assert.All(Call(), chosen => Assert.Contains(chosen, up));
        }

        RequireSpread();
    }

    [Fact]
    public void The_clients_of_lost_gateways_spread_over_the_others()
    {
        Call();
        up.ExceptWith(Enumerable.Range(0, 10));
        RequireSpread();
    }

    [Fact]
    public void A_rolling_restart_does_not_gather_the_clients_on_one_gateway()
    {
        Call();
        for (var gateway = 0; gateway < Gateways; gateway++)
        {
            up.Remove(gateway);
            Call();
            up.Add(gateway);
        }

        RequireSpread();
    }

    private int[] Call() => Array.ConvertAll(clients, client => client.Choose(up.Contains, up.Contains, up.Contains));

    private void RequireSpread()
    {
        var most = Call().CountBy(static gateway => gateway).Max(static counted => counted.Value);
        Assert.True(most * up.Count < 3 * Clients, $"one of {up.Count} gateways has {most} of {Clients} clients");
    }
}
