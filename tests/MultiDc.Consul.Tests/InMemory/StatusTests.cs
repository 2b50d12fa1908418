namespace MultiDc.Consul.Tests.InMemory;

public sealed class StatusTests
{
    [Fact]
    public async Task The_leader_is_named_although_a_follower_serves_ordinary_gets()
    {
        using var store = new InMemoryMultiDc(shardCount: 1);
        await using var gateway = await Gateway.StartAsync(new ServedIn("following", store.Client));
        await Wait.UntilAsync("the keyspace exists", () => store.Client.ListKeyspacesAsync(), static all => all?.Count > 1);

        (await gateway.Api.GetAsync("/v1/status/leader")).Is("200 \"leading:8300\"");
    }

    /// <summary>Like a client that is far from the leader, it sends only gets with priority there.</summary>
    private sealed class ServedIn(string datacenter, IMultiDcClient client) : DelegatingMultiDcClient(client)
    {
        public override IMultiDcClient WithPriority() => new ServedIn("leading", Inner);

        public override async Task<ReadResult> GetAsync(
            string keyspace, ReadOnlyMemory<byte> key, ReadLevel level, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            var read = await Inner.GetAsync(keyspace, key, level, timeout, cancellationToken);
            return read is ReadServed served ? served with { Datacenter = new(datacenter) } : read;
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new ServedIn(datacenter, inner);
    }
}
