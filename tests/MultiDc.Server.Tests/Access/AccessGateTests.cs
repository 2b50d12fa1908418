using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using MultiDc.Access;
using MultiDc.Server.Access;
using MultiDc.Server.Hosting;
using MultiDc.Server.Tests.Trust;
using MultiDc.Storage;
using MultiDc.Testing.Cluster;

namespace MultiDc.Server.Tests.Access;

/// <summary>A silo that has just started, and has not read the rights yet.</summary>
public sealed class AccessGateTests : IAsyncDisposable
{
    private static readonly Caller Shop = new(TicketHolder.User, "shop");

    private readonly MemoryReplicaStore store = new(MultiDcTestCluster.NewDisk());
    private readonly List<IDisposable> parts = [];

    [Fact]
    public async Task It_asks_users_to_try_again_and_does_not_say_that_they_have_no_right()
    {
        // What it saw before it was stopped. The right may have been revoked since.
        using (var stored = new StoredAccess(store))
        {
            await stored.KeepAsync(AccessRecord.Empty.With(new("shop", "orders", "", AccessRight.Write)));
        }

        var gate = await StartAsync(AccessMode.Enforce);
        var rights = gate.RightsOf(Shop, "orders");
        Assert.False(rights!.Has(AccessRight.Read), "violation: rights that may have been revoked");
        Assert.Equal(RejectionReason.Unavailable, gate.Refuse(Shop, "read", AccessRight.Read, "orders", rights)?.Reason);
        Assert.Equal(RejectionReason.Unavailable, gate.RequireAdministrator(Shop, "change rights")?.Reason);
        Assert.True(gate.RightsOf(new(TicketHolder.User, "root"), "orders")!.Has(AccessRight.Admin));
    }

    private async Task<AccessGate> StartAsync(AccessMode mode)
    {
        var options = new MultiDcOptions { Access = { Mode = mode, Administrators = { "root" } } };
        var stored = new StoredAccess(store);
        var keeper = new AccessKeeper(Options.Create(options), null!, stored, TimeProvider.System, NullLogger<AccessKeeper>.Instance);
        var audit = new AuditLog(null!, new(), TimeProvider.System, NullLoggerFactory.Instance);
        parts.AddRange([stored, keeper, audit]);
        await keeper.StartingAsync(default);
        return new(
            keeper, new("multidc", "k", TimeProvider.System), new("multidc", "k"), TestGate.Open, audit, new(TimeProvider.System));
    }

    public async ValueTask DisposeAsync()
    {
        parts.ForEach(static part => part.Dispose());
        await store.DisposeAsync();
    }
}
