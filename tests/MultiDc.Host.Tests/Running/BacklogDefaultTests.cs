using System.Runtime.CompilerServices;
using MultiDc.Server.Basics;
using MultiDc.Storage;
using MultiDc.Storage.Postgres;

namespace MultiDc.Host.Tests.Running;

public sealed class BacklogDefaultTests
{
    // Only the kind of the store counts, so none is opened.
    [Theory]
    [InlineData(typeof(RocksDbReplicaStore), null, 16L << 30)]
    [InlineData(typeof(PostgresReplicaStore), null, 1L << 30)]
    [InlineData(typeof(PostgresReplicaStore), 5L << 30, 5L << 30)]
    public void A_store_that_cannot_see_its_disk_has_a_small_budget_by_default(Type store, long? configured, long expected) =>
        Assert.Equal(expected, BacklogBudget.Of((IReplicaStore)RuntimeHelpers.GetUninitializedObject(store), configured).MaxBytes);
}
