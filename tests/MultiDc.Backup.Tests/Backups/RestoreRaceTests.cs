using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Undelete;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;
using static MultiDc.Backup.Tests.Backups.TestBackups;

namespace MultiDc.Backup.Tests.Backups;

/// <summary>A client writes or deletes a key of <c>orders</c> during a restore. <c>carts</c> is restored before that keyspace.</summary>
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

    public enum Target
    {
        Dropped,
        Emptied,
        Overwritten,
        MissingOnly,
    }

    public static IEnumerable<object[]> Deletes =>
        from kind in Enum.GetValues<Kind>()
        from target in Enum.GetValues<Target>()
        where target != Target.Overwritten
        from writesFirst in Enumerable.Range(0, 2)
        select new object[] { kind, target, writesFirst == 1 };

    private MultiDcKeyspace Orders => system.Keyspace("orders");

    public void Dispose() => backups.Dispose();

    [Theory]
    [MemberData(nameof(Deletes))]
    public async Task A_delete_just_before_the_key_is_restored_wins_and_is_named(Kind kind, Target target, bool writesFirst)
    {
        await PrepareAsync(kind, target);
        moments.BeforeFirstWrite("orders", async () =>
        {
            await (writesFirst ? Orders.PutAsync(Raced, "paid") : Task.CompletedTask);
            await Orders.DeleteAsync(Raced);
        });

        if (target == Target.MissingOnly)
        {
            Assert.Equal(19, (await backups.RestoreMissingAsync(MissingKeys)).Written);
        }
        else
        {
            await FailsAsync(BackupError.Rejected, backups.RestoreAsync());
            Assert.Equal(19, backups.Restored[^1].Written);
        }

        await RequireRestoredExceptAsync(null);
        Assert.Contains($"key '{Raced}' was deleted during the restore, and stays deleted", backups.Notices);
    }

    [Theory]
    [InlineData(Kind.Plain)]
    [InlineData(Kind.Registers)]
    public async Task A_delete_wins_while_an_earlier_keyspace_is_restored(Kind kind)
    {
        await PrepareAsync(kind, Target.Emptied);
        moments.BeforeFirstWrite("carts", () => Orders.DeleteAsync(Raced));
        await FailsAsync(BackupError.Rejected, backups.RestoreAsync());

        await RequireRestoredExceptAsync(null);
        Assert.Contains($"key '{Raced}' was deleted", backups.Notices);
    }

    [Theory]
    [InlineData(Kind.Plain, "carts")]
    [InlineData(Kind.Plain, "orders")]
    [InlineData(Kind.Expiring, "orders")]
    [InlineData(Kind.Registers, "carts")]
    [InlineData(Kind.Registers, "orders")]
    public async Task Overwriting_discards_concurrent_writes_and_names_them(Kind kind, string whileRestoring)
    {
        await PrepareAsync(kind, Target.Overwritten);
        await Orders.PutAsync("k11/old", "wrong");
        await Orders.PutAsync("k11/renewed", "wrong");
        moments.BeforeFirstWrite(whileRestoring, async () =>
        {
            await Orders.PutAsync(Raced, "paid");
            await Orders.PutAsync("k11/renewed", "paid");
        });

        await backups.RestoreAsync(new() { Overwrite = true });

        await RequireRestoredExceptAsync("saved");
        Assert.Equal((null, null), (await Orders.GetStringAsync("k11/old"), await Orders.GetStringAsync("k11/renewed")));
        Assert.Contains($"key '{Raced}' was written during the restore, which overwrites that change", backups.Notices);
        Assert.Contains("has overwritten concurrent changes to 2 keys", backups.Notices);
        Assert.Equal(new("orders", "orders", Written: 20, Same: 0, Deleted: 2, Expired: 0), backups.Restored[^1]);
    }

    [Theory]
    [InlineData(Kind.Plain, "carts")]
    [InlineData(Kind.Plain, "orders")]
    [InlineData(Kind.Expiring, "orders")]
    [InlineData(Kind.Registers, "carts")]
    [InlineData(Kind.Registers, "orders")]
    public async Task Overwriting_undoes_a_concurrent_delete_and_names_it(Kind kind, string whileRestoring)
    {
        await PrepareAsync(kind, Target.Overwritten);
        moments.BeforeFirstWrite(whileRestoring, () => Orders.DeleteAsync(Raced));

        await backups.RestoreAsync(new() { Overwrite = true });

        await RequireRestoredExceptAsync("saved");
        Assert.Contains($"key '{Raced}' was deleted during the restore, which brings it back", backups.Notices);
    }

    [Theory]
    [InlineData("carts")]
    [InlineData("orders")]
    public async Task A_live_key_that_expires_during_the_restore_is_not_mistaken_for_a_delete(string whileRestoring)
    {
        await PrepareAsync(Kind.Plain, Target.Overwritten);
        await Orders.PutAsync(Raced, "wrong", new TimeToLive(TimeSpan.FromMinutes(1)));
        moments.BeforeFirstWrite(whileRestoring, async () =>
        {
            time.Advance(TimeSpan.FromMinutes(1.5));
            Assert.Null(await Orders.GetStringAsync(Raced));
        });

        await backups.RestoreAsync(new() { Overwrite = true });

        await RequireRestoredExceptAsync("saved");
        Assert.DoesNotContain("during the restore", backups.Notices);
    }

    [Theory]
    [InlineData(Kind.Plain)]
    [InlineData(Kind.Registers)]
    public async Task A_delete_after_the_key_is_restored_is_no_conflict(Kind kind)
    {
        await PrepareAsync(kind, Target.Dropped);
        AroundRacedWrite(async send =>
        {
            var result = await send();
            await Orders.DeleteAsync(Raced);
            return result;
        });

        await backups.RestoreAsync();
        await RequireRestoredExceptAsync(null);
    }

    [Theory]
    [InlineData(Kind.Plain, false)]
    [InlineData(Kind.Plain, true)]
    [InlineData(Kind.Registers, false)]
    [InlineData(Kind.Registers, true)]
    public async Task If_the_delete_cannot_be_repeated_safely_the_key_is_named_and_counted_as_doubtful(Kind kind, bool losesResponse)
    {
        await PrepareAsync(kind, Target.MissingOnly);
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

    [Fact]
    public async Task Overwriting_names_every_key_that_is_written_between_the_retries_of_a_batch()
    {
        await PrepareAsync(Kind.Plain, Target.Overwritten);
        var written = new ConcurrentDictionary<string, bool>();
        moments.OnWrite = async (keyspace, operation, send) =>
        {
            if (keyspace == "orders" && operation is BatchOperation batch)
            {
                var keys = batch.Then.Select(static one => Encoding.UTF8.GetString(one.Key.Span)).Reverse().ToArray();
                await Orders.PutAsync(Array.Find(keys, key => written.TryAdd(key, true)) ?? keys[0], "paid");
            }

            return await send();
        };

        await backups.RestoreAsync(new() { Overwrite = true });

        await RequireRestoredExceptAsync("saved");
        Assert.NotEmpty(written);
        Assert.All(written.Keys, key => Assert.Contains($"key '{key}' was written during the restore", backups.Notices));
    }

    [Fact]
    public async Task Overwriting_does_not_take_its_own_retry_for_a_concurrent_change()
    {
        await PrepareAsync(Kind.Registers, Target.Emptied);
        AroundRacedWrite(async send =>
        {
            await send();
            return await send();
        });

        await backups.RestoreAsync(new() { Overwrite = true });
        Assert.DoesNotContain("during the restore", backups.Notices);
        await RequireRestoredExceptAsync("saved");
    }

    private async Task PrepareAsync(Kind kind, Target target)
    {
        await system.CreateKeyspaceAsync("carts", 1);
        await system.CreateKeyspaceAsync("orders", 2);
        system.Put("carts", "cart", "saved");
        foreach (var key in Keys)
        {
            await Orders.PutAsync(key, "saved", kind == Kind.Expiring ? new TimeToLive(TimeSpan.FromHours(1)) : null);
        }

        await backups.CreateAsync();
        await system.DropKeyspaceAsync("carts");
        if (target == Target.Dropped || kind == Kind.Registers)
        {
            await system.DropKeyspaceAsync("orders");
        }

        // The system in memory can restore registers, but cannot back them up.
        if (kind == Kind.Registers)
        {
            await system.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("orders"));
            moments.Links = system.MemoryLinks;
        }

        foreach (var key in target == Target.Dropped ? [] : Keys)
        {
            await (target == Target.Overwritten ? Orders.PutAsync(key, "wrong") : (Task)Orders.DeleteAsync(key));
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
