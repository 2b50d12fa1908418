using MultiDc.Access;
using MultiDc.Client;
using MultiDc.Ring;
using MultiDc.Server.Access;
using MultiDc.Server.Tests.Access;
using MultiDc.Testing.Cluster;
using MultiDc.Testing.Snapshots;

namespace MultiDc.Server.Tests.Snapshots;

[Collection(AccessTests.Name)]
[Trait("Tier", "cluster")]
public sealed class SnapshotAccessTests(AccessCluster shared)
{
    private const string Keyspace = "branches";
    private const string User = "auditor";

    [Fact]
    public async Task A_reader_of_one_prefix_gets_snapshots_and_whole_scans_but_cannot_pause_writes()
    {
        var cluster = shared.Cluster;
        await cluster.CreateKeyspaceAsync(new KeyspaceDescriptor(Keyspace, 4, []) { HasTransactions = true });
        try
        {
            var role = new AccessRole(User, Keyspace, "eu/", AccessRight.Read);
            await AccessCluster.GrantAsync(cluster, role);
            await CheckAsync(cluster, shared.ClientOf(cluster, User));
        }
        finally
        {
            Assert.IsType<Applied>(await cluster.SettledAsync(() => cluster.Client.DropKeyspaceAsync(Keyspace)));
        }
    }

    private static async Task CheckAsync(MultiDcTestCluster cluster, IMultiDcClient auditor)
    {
        await using var own = await SnapshotBank.OpenAsync(cluster.Client.Keyspace(Keyspace), "eu/");
        await using (var other = await SnapshotBank.OpenAsync(cluster.Client.Keyspace(Keyspace), "us/"))
        {
            other.StartWriters();
            await own.CheckSnapshotsAsync(auditor, new(), count: 5);
        }

        Assert.Equal(RejectionReason.AccessDenied, (await RefusalAsync("us/", new())).Reason);
        Assert.Equal(RejectionReason.AccessDenied, (await RefusalAsync("", new())).Reason);

        own.StartWriters();
        await own.CheckScansAsync(auditor, count: 20);
        var busy = await RefusalAsync("eu/", new());
        Assert.Equal((RejectionReason.Overloaded, true), (busy.Reason, busy.IsTransient));
        Assert.Contains("MayPauseWrites", busy.Message, StringComparison.Ordinal);
        var denied = await RefusalAsync("eu/", new() { MayPauseWrites = true });
        Assert.Equal(RejectionReason.AccessDenied, denied.Reason);
        Assert.EndsWith($"multidc access grant USER write {Keyspace}", denied.Message, StringComparison.Ordinal);
        Assert.Contains("RequireOneInstant", busy.Message, StringComparison.Ordinal);
        await own.CheckSnapshotsAsync(auditor, new() { RequireOneInstant = false }, count: 20);

        // On a slow machine the writers can leave a gap, in which a snapshot succeeds.
        async Task<MultiDcRejectedException> RefusalAsync(string prefix, SnapshotOptions options) =>
            Assert.IsType<MultiDcRejectedException>(await cluster.WaitAsync(
                "a refusal", () => Record.ExceptionAsync(() => auditor.Keyspace(Keyspace).ReadSnapshotAsync(prefix, options)),
                static thrown => thrown is not null, static _ => "the snapshot succeeds"));
    }
}
