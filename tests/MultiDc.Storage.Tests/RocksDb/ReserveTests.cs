using Microsoft.Extensions.Logging.Abstractions;

namespace MultiDc.Storage.Tests;

public sealed class ReserveTests
{
    private const long MiB = 1024 * 1024;

    private static readonly RocksDbReplicaStoreOptions Options = RocksDbTestStore.Options(AppContext.BaseDirectory);

    [Theory]
    [InlineData(0, 100_000, 64)]
    [InlineData(2000, 100_000, 500)]
    [InlineData(30_000, 100_000, 2048)]
    [InlineData(3000, 4000, 200)]
    public void The_reserve_grows_with_the_tables_unless_it_is_set(long tablesMiB, long diskMiB, long reserveMiB)
    {
        Assert.Equal(reserveMiB * MiB, Options.WithReserve(0).ReserveBytesFor(tablesMiB * MiB, diskMiB * MiB));
        Assert.Equal(100 * MiB, Options.WithReserve(100 * MiB).ReserveBytesFor(tablesMiB * MiB, diskMiB * MiB));
        Assert.Equal(64 * MiB, (Options with { MinFreeBytes = 64 * MiB }).ReserveBytesFor(tablesMiB * MiB, diskMiB * MiB));
    }

    [Fact]
    public void Writes_are_refused_and_resume_by_the_grown_reserve()
    {
        var free = 0L;
        var space = new FreeSpace(Options with { FreeSpaceProbe = () => free * MiB }, TimeProvider.System, NullLogger.Instance);
        space.WatchDatabase(static () => true, static () => 320 * MiB);
        space.Measure();
        foreach (var (freeMiB, isFull) in new[] { (80, false), (79, true), (111, true), (112, false) })
        {
            free = freeMiB;
            Assert.Equal(isFull, space.Look());
        }
    }
}
