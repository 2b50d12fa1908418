using System.Security.Cryptography;
using System.Text;
using MultiDc.Grains;

namespace MultiDc.Consul.Tests.Cluster;

/// <summary>Three datacenters with TLS and rights, and a gateway in each. Tests leave all of them up and connected.</summary>
public sealed class ThreeDatacenters : IAsyncLifetime
{
    public const string Collection = "three datacenters";

    internal MultiDcTestCluster Cluster { get; private set; } = null!;

    internal Dictionary<string, Gateway> Gateways { get; } = [];

    internal string AdminToken { get; private set; } = "";

    /// <summary>All tokens that tests have made, with their ids.</summary>
    internal Dictionary<string, string> Tokens { get; } = [];

    /// <summary>The API of a datacenter, as an administrator calls it.</summary>
    internal Api this[string datacenter] => Gateways[datacenter].Api.WithToken(AdminToken);

    public async Task InitializeAsync()
    {
        Cluster = await MultiDcTestCluster.StartAsync(new() { UseTls = true, ShardCount = 1 });
        await Task.WhenAll(Cluster.Options.Datacenters.Select(StartGatewayAsync));
        AdminToken = await CreateTokenAsync("test-administrator");
        await SettleAsync();
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(Gateways.Values.Select(static gateway => gateway.DisposeAsync().AsTask()));
        await Cluster.DisposeAsync();
    }

    internal async Task StartGatewayAsync(string datacenter)
    {
        var gateway = await Gateway.StartAsync(Cluster.ClientIn(datacenter), null, static o => o.CheckNetworks.Add("127.0.0.0/8"));
        lock (Gateways)
        {
            Gateways[datacenter] = gateway;
        }
    }

    /// <summary>Waits until all replicas run and all gateways serve.</summary>
    internal async Task SettleAsync()
    {
        await Task.WhenAll(Gateways.Keys.Select(datacenter => this[datacenter].UntilAsync("/v1/session/list", "", "200")));
        await Cluster.WaitUntilAllRunAsync();
    }

    internal async Task<string> CreateTokenAsync(string user)
    {
        var (id, token) = (RandomNumberGenerator.GetHexString(TokenInfo.IdLength, lowercase: true), RandomNumberGenerator.GetHexString(64));
        Tokens[token] = id;
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(token));
        await OperateAsync<ITokenGrain>(async grain => (await grain.CreateTokenAsync(id, user, hash)).Failure);
        await UntilAllAnswerAsync(token, "200");
        return token;
    }

    internal async Task RevokeTokenAsync(string token)
    {
        await OperateAsync<ITokenGrain>(async grain => (await grain.RevokeTokenAsync(Tokens[token])).Failure);
        await UntilAllAnswerAsync(token, "403 *");
    }

    /// <summary>Repeats a call of an administrator until it returns no failure.</summary>
    internal Task OperateAsync<TGrain>(Func<TGrain, Task<WriteResult?>> call)
        where TGrain : class, IGrainWithStringKey => Wait.UntilAsync(
            "the operator's call succeeds",
            async () => Cluster.Client.Links is { } links && links.TryGetLink(links.Local, out var link)
                && link.TryGetGrain<TGrain>(links.Local.Value, out var grain) ? await call(grain) : new Unknown("not connected"),
            static failure => failure is null);

    private Task UntilAllAnswerAsync(string token, string pattern) =>
        Task.WhenAll(Gateways.Values.Select(gateway => gateway.Api.WithToken(token).UntilAsync("/v1/agent/self", "", pattern)));
}

[CollectionDefinition(ThreeDatacenters.Collection)]
public sealed class SharesThreeDatacenters : ICollectionFixture<ThreeDatacenters>;
