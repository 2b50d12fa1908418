using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>A restore directly after <c>datacenter replace</c>, through a datacenter whose copy of the ring lags.</summary>
public sealed class RestoreAfterReplacementTests
{
    [Fact]
    public async Task A_restore_waits_until_its_datacenter_knows_the_replacement()
    {
        var system = new BusySystem(TimeProvider.System);
        var client = new LaggingClient(system);
        using var backups = new TestBackups(client);
        await system.CreateKeyspaceAsync("orders", 2);
        system.Put("orders", "order", "saved");
        await backups.CreateAsync();

        await backups.RestoreAsync(new() { NewName = "copy" });

        Assert.Contains("copy: dc1 has been replaced", backups.Notices, StringComparison.Ordinal);
        Assert.Equal(["dc1 dc2 dc3", "dc2 dc3"], client.Creations);
        Assert.Equal("saved", Assert.Single(system.StateOf("copy")).Value);
    }

    /// <summary>Its ring shows that dc2 has replaced dc1 only at the third request after a refusal.</summary>
    private sealed class LaggingClient(IMultiDcClient inner) : DelegatingMultiDcClient(inner)
    {
        private static readonly DatacenterId Replaced = new("dc1");

        private int ringsSinceRefusal;

        public List<string> Creations { get; } = [];

        public override Task<WriteResult> CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken = default)
        {
            Creations.Add(string.Join(' ', keyspace.Datacenters));
            return keyspace.Datacenters.Contains(Replaced)
                ? Task.FromResult<WriteResult>(new Rejected(RejectionReason.PreconditionFailed, "datacenter dc1 was replaced by dc2"))
                : Inner.CreateKeyspaceAsync(keyspace, cancellationToken);
        }

        public override async Task<RingSnapshot?> GetRingAsync(CancellationToken cancellationToken = default)
        {
            var ring = await Inner.GetRingAsync(cancellationToken);
            return Creations.Count > 0 && ++ringsSinceRefusal >= 3 ? ring?.WithReplacement(Replaced, new("dc2")) : ring;
        }

        protected override IMultiDcClient Wrap(IMultiDcClient inner) => new LaggingClient(inner);
    }
}
