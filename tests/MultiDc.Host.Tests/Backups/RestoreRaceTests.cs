using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Backup.Tests.Backups;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.Ring;

namespace MultiDc.Host.Tests.Backups;

/// <summary>A client writes or deletes a key of <c>orders</c> during a restore. <c>carts</c> is restored before that keyspace.</summary>
public sealed class RestoreRaceTests : IDisposable
{
    private const string Raced = "k25";

    private static readonly string[] Keys = [.. Enumerable.Range(10, 20).Select(static number => $"k{number}")];

    private readonly FakeTimeProvider time = new(new(2026, 12, 22, 14, 0, 0, TimeSpan.Zero));
    private readonly RacingClient.Moments moments = new();
    private readonly BusySystem system;
    private readonly BackupRun run;

    public RestoreRaceTests()
    {
        system = new(time);
        run = new(new RacingClient(system, moments), time);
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

    public void Dispose() => run.Dispose();

    [Theory]
    [MemberData(nameof(Deletes))]
    public async Task A_delete_just_before_the_key_is_restored_wins_and_is_named(Kind kind, Target target, bool writesFirst)
    {
        var options = await PrepareAsync(kind, target);
        moments.BeforeFirstWrite("orders", async () =>
        {
            await (writesFirst ? Orders.PutAsync(Raced, "paid") : Task.CompletedTask);
            await Orders.DeleteAsync(Raced);
        });

        var (exitCode, output, error) = await run.RunAsync("restore", options);

        await RequireRestoredExceptAsync(null);
        Assert.Contains($"key '{Raced}' was deleted during the restore, and stays deleted", error);
        Assert.Equal(target == Target.MissingOnly ? 0 : 3, exitCode);
        Assert.Contains(": 19 ", output);
    }

    [Theory]
    [InlineData(Kind.Plain)]
    [InlineData(Kind.Registers)]
    public async Task A_delete_wins_while_an_earlier_keyspace_is_restored(Kind kind)
    {
        var options = await PrepareAsync(kind, Target.Emptied);
        moments.BeforeFirstWrite("carts", () => Orders.DeleteAsync(Raced));
        var (exitCode, _, error) = await run.RunAsync("restore", options);

        await RequireRestoredExceptAsync(null);
        Assert.Contains($"key '{Raced}' was deleted", error);
        Assert.Equal(3, exitCode);
    }

    [Theory]
    [InlineData(Kind.Plain, "carts")]
    [InlineData(Kind.Plain, "orders")]
    [InlineData(Kind.Expiring, "orders")]
    [InlineData(Kind.Registers, "carts")]
    [InlineData(Kind.Registers, "orders")]
    public async Task Overwriting_discards_concurrent_writes_and_names_them(Kind kind, string whileRestoring)
    {
        var options = await PrepareAsync(kind, Target.Overwritten);
        await Orders.PutAsync("k11/old", "wrong");
        await Orders.PutAsync("k11/renewed", "wrong");
        moments.BeforeFirstWrite(whileRestoring, async () =>
        {
            await Orders.PutAsync(Raced, "paid");
            await Orders.PutAsync("k11/renewed", "paid");
        });

        var (exitCode, output, error) = await run.RunAsync("restore", options);

        await RequireRestoredExceptAsync("saved");
        Assert.Equal((null, null), (await Orders.GetStringAsync("k11/old"), await Orders.GetStringAsync("k11/renewed")));
        Assert.Contains($"key '{Raced}' was written during the restore, which overwrites that change", error);
        Assert.Contains("has overwritten concurrent changes to 2 keys", error);
        Assert.Contains(": 20 keys written, 2 deleted", output);
        Assert.Equal(0, exitCode);
    }

    [Theory]
    [InlineData(Kind.Plain, "carts")]
    [InlineData(Kind.Plain, "orders")]
    [InlineData(Kind.Expiring, "orders")]
    [InlineData(Kind.Registers, "carts")]
    [InlineData(Kind.Registers, "orders")]
    public async Task Overwriting_undoes_a_concurrent_delete_and_names_it(Kind kind, string whileRestoring)
    {
        var options = await PrepareAsync(kind, Target.Overwritten);
        moments.BeforeFirstWrite(whileRestoring, () => Orders.DeleteAsync(Raced));

        var (exitCode, _, error) = await run.RunAsync("restore", options);

        await RequireRestoredExceptAsync("saved");
        Assert.Contains($"key '{Raced}' was deleted during the restore, which brings it back", error);
        Assert.Equal(0, exitCode);
    }

    [Theory]
    [InlineData("carts")]
    [InlineData("orders")]
    public async Task A_live_key_that_expires_during_the_restore_is_not_mistaken_for_a_delete(string whileRestoring)
    {
        var options = await PrepareAsync(Kind.Plain, Target.Overwritten);
        await Orders.PutAsync(Raced, "wrong", new TimeToLive(TimeSpan.FromMinutes(1)));
        moments.BeforeFirstWrite(whileRestoring, async () =>
        {
            time.Advance(TimeSpan.FromMinutes(1.5));
            Assert.Null(await Orders.GetStringAsync(Raced));
        });

        var (exitCode, _, error) = await run.RunAsync("restore", options);

        await RequireRestoredExceptAsync("saved");
        Assert.DoesNotContain("during the restore", error);
        Assert.Equal(0, exitCode);
    }

    [Theory]
    [InlineData(Kind.Plain)]
    [InlineData(Kind.Registers)]
    public async Task A_delete_after_the_key_is_restored_is_no_conflict(Kind kind)
    {
        var options = await PrepareAsync(kind, Target.Dropped);
        AroundRacedWrite(async send =>
        {
            var result = await send();
            await Orders.DeleteAsync(Raced);
            return result;
        });

        await run.DoAsync("restore", options);
        await RequireRestoredExceptAsync(null);
    }

    [Theory]
    [InlineData(Kind.Plain, false)]
    [InlineData(Kind.Plain, true)]
    [InlineData(Kind.Registers, false)]
    [InlineData(Kind.Registers, true)]
    public async Task If_the_delete_cannot_be_repeated_safely_the_key_is_named_and_the_command_fails(Kind kind, bool losesResponse)
    {
        var options = await PrepareAsync(kind, Target.MissingOnly);
        AroundRacedWrite(async send =>
        {
            await Orders.DeleteAsync(Raced);
            var result = await send();
            if (losesResponse)
            {
                // This is the response to the repeated request.
                return await send();
            }

            await Orders.PutAsync(Raced, "based on saved");
            return result;
        });

        var (exitCode, _, error) = await run.RunAsync("restore", options);

        await RequireRestoredExceptAsync(losesResponse ? "saved" : "based on saved");
        Assert.Contains($"key '{Raced}' was deleted during the restore, which may have brought it back", error);
        Assert.Equal(3, exitCode);
    }

    [Fact]
    public async Task Overwriting_names_every_key_that_is_written_between_the_retries_of_a_batch()
    {
        var options = await PrepareAsync(Kind.Plain, Target.Overwritten);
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

        var output = await run.DoAsync("restore", options);

        await RequireRestoredExceptAsync("saved");
        Assert.NotEmpty(written);
        Assert.All(written.Keys, key => Assert.Contains($"key '{key}' was written during the restore", output));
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

        Assert.DoesNotContain("during the restore", await run.DoAsync("restore", "--overwrite"));
        await RequireRestoredExceptAsync("saved");
    }

    // Returns the options of the restore.
    private async Task<string[]> PrepareAsync(Kind kind, Target target)
    {
        await system.CreateKeyspaceAsync("carts", 1);
        await system.CreateKeyspaceAsync("orders", 2);
        system.Put("carts", "cart", "saved");
        foreach (var key in Keys)
        {
            await Orders.PutAsync(key, "saved", kind == Kind.Expiring ? new TimeToLive(TimeSpan.FromHours(1)) : null);
        }

        await run.DoAsync("create");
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

        return target switch
        {
            Target.Overwritten => ["--overwrite"],
            Target.MissingOnly => ["--missing-only", "--prefix", "k"],
            _ => [],
        };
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
