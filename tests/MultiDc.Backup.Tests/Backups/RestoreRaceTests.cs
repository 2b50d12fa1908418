using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Undelete;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>A client writes or deletes a key of <c>orders</c> while missing keys are restored.</summary>
public sealed class RestoreRaceTests : IDisposable
{
    private const string Raced = "k25";

    private static readonly string[] Keys = [.. Enumerable.Range(10, 20).Select(static number => $"k{number}")];
    private static readonly MissingKeysRequest MissingKeys = new("k"u8.ToArray(), DryRun: null);

    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly RacingClient.Moments moments = new();
    private readonly BusySystem system;
    private readonly TestBackups backups;

    public RestoreRaceTests()
    {
        system = new(time);
        backups = new(new RacingClient(system, moments), time);
    }

    public enum Kind
    {
        Plain,
        Expiring,
        Registers,
    }

    public static IEnumerable<object[]> Deletes =>
        from kind in Enum.GetValues<Kind>()
        from writesFirst in Enumerable.Range(0, 2)
        select new object[] { kind, writesFirst == 1 };

    private MultiDcKeyspace Orders => system.Keyspace("orders");

    public void Dispose() => backups.Dispose();

    [Theory]
    [MemberData(nameof(Deletes))]
    public async Task A_delete_just_before_the_key_is_restored_wins_and_is_named(Kind kind, bool writesFirst)
    {
        await PrepareAsync(kind);
        moments.BeforeFirstWrite("orders", async () =>
        {
            await (writesFirst ? Orders.PutAsync(Raced, "paid") : Task.CompletedTask);
            await Orders.DeleteAsync(Raced);
        });

        Assert.Equal(19, (await backups.RestoreMissingAsync(MissingKeys)).Written);
        await RequireRestoredExceptAsync(null);
        Assert.Contains($"key '{Raced}' was deleted during the restore, and stays deleted", backups.Notices);
    }

    [Theory]
    [InlineData(Kind.Plain)]
    [InlineData(Kind.Registers)]
    public async Task A_delete_after_the_key_is_restored_is_no_conflict(Kind kind)
    {
        await PrepareAsync(kind);
        AroundRacedWrite(async send =>
        {
            var result = await send();
            await Orders.DeleteAsync(Raced);
            return result;
        });

        await backups.RestoreMissingAsync(MissingKeys);
        await RequireRestoredExceptAsync(null);
    }

    [Theory]
    [InlineData(Kind.Plain, false)]
    [InlineData(Kind.Plain, true)]
    [InlineData(Kind.Registers, false)]
    [InlineData(Kind.Registers, true)]
    public async Task If_the_delete_cannot_be_repeated_safely_the_key_is_named_and_counted_as_doubtful(Kind kind, bool losesResponse)
    {
        await PrepareAsync(kind);
        AroundRacedWrite(async send =>
        {
            await Orders.DeleteAsync(Raced);
            var response = await send();
            if (losesResponse)
            {
                // This is the response to the repeated request.
                return await send();
            }

            await Orders.PutAsync(Raced, "based on saved");
            return response;
        });

        var result = await backups.TryRestoreMissingAsync(MissingKeys);

        await RequireRestoredExceptAsync(losesResponse ? "saved" : "based on saved");
        Assert.Contains($"key '{Raced}' was deleted during the restore, which may have brought it back", backups.Notices);
        Assert.Equal(1, result.Doubtful);
    }

    private async Task PrepareAsync(Kind kind)
    {
        await system.CreateKeyspaceAsync("orders", 2);
        foreach (var key in Keys)
        {
            await Orders.PutAsync(key, "saved", kind == Kind.Expiring ? new TimeToLive(TimeSpan.FromHours(1)) : null);
        }

        await backups.CreateAsync();

        // The system in memory can restore registers, but cannot back them up.
        if (kind == Kind.Registers)
        {
            await system.DropKeyspaceAsync("orders");
            await system.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("orders"));
            moments.Links = system.MemoryLinks;
        }

        foreach (var key in Keys)
        {
            await Orders.DeleteAsync(key);
        }
    }

    private void AroundRacedWrite(Func<Func<Task<WriteResult>>, Task<WriteResult>> around)
    {
        var writes = 0;
        moments.OnWrite = (_, operation, send) =>
        {
            var hasKey = operation is BatchOperation batch && batch.Then.Any(static one => Encoding.UTF8.GetString(one.Key.Span) == Raced);
            return hasKey && Interlocked.Increment(ref writes) == 1 ? around(send) : send();
        };
    }

    private async Task RequireRestoredExceptAsync(string? racedValue)
    {
        foreach (var key in Keys)
        {
            Assert.Equal((key, key == Raced ? racedValue : "saved"), (key, await Orders.GetStringAsync(key)));
        }
    }
}
