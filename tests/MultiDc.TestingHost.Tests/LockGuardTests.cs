using System.Text;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client;
using MultiDc.Client.Locks;
using MultiDc.Grains;
using MultiDc.Ring;
using Orleans.Serialization;

namespace MultiDc.TestingHost.Tests;

/// <summary>A lock's guard is checked against the lock, in every shard.</summary>
public sealed class LockGuardTests : IDisposable
{
    private const string Plain = "default";
    private const string Transactional = "transactional";
    private const string Name = "job";

    private static readonly TimeSpan Ttl = TimeSpan.FromMinutes(1);
    private static readonly string[] Tags = [Name, .. Enumerable.Range(0, 7).Select(static n => $"other-{n}")];

    private readonly InMemoryMultiDc multiDc = new(new FakeTimeProvider(), shardCount: 8);

    private IMultiDcClient Client => multiDc.Client;

    public void Dispose() => multiDc.Dispose();

    [Theory]
    [InlineData(Plain, "lock")]
    [InlineData(Plain, "service")]
    [InlineData(Plain, "semaphore")]
    [InlineData(Plain, "election")]
    [InlineData(Transactional, "lock")]
    [InlineData(Transactional, "service")]
    public async Task A_former_holder_writes_in_no_shard_and_the_present_one_in_all(string keyspace, string kind)
    {
        await CreateTransactionalAsync();
        var (former, release) = await TakeAsync(keyspace, kind);
        await release.DisposeAsync();
        await AssertFencedAsync(keyspace, former);

        var (present, _) = await TakeAsync(keyspace, kind);
        await AssertFencedAsync(keyspace, former);
        foreach (var tag in Tags)
        {
            foreach (var write in Writes($"{{{tag}}}/"))
            {
                await write(Client.Keyspace(keyspace).WithGuard(present));
            }

            var stored = await Client.ScanAsync(keyspace, $"{{{tag}}}/").Select(static entry => entry.ValueText()).ToListAsync();
            Assert.Equal(Writes("").Length - 1, stored.Count);
            Assert.All(stored, static value => Assert.Equal("1", value));
        }
    }

    [Fact]
    public async Task A_successor_fences_the_guard_whichever_API_it_uses()
    {
        var former = await multiDc.Locks.AcquireAsync(Plain, Name, Ttl);
        await Client.DeleteAsync(Plain, MultiDcLocks.KeyOf(Name));
        await using var present = await multiDc.Locks.WithoutGuards().AcquireAsync(Name);
        await AssertFencedAsync(Plain, former.Guard);
    }

    [Fact]
    public async Task Results_are_those_of_a_write_without_a_guard()
    {
        await using var held = await multiDc.Locks.AcquireAsync(Plain, Name, Ttl);
        foreach (var key in Tags)
        {
            var put = Assert.IsType<Applied>(await Client.PutAsync(Plain, key, "4", held.Guard));
            Assert.Equal(put.Revision, (await Client.Keyspace(Plain).GetEntryAsync(key))!.ModifyRevision);
            Assert.Equal(7, Assert.IsType<AppliedNumber>(await Client.AddAsync(Plain, key, 3, held.Guard)).Number);
            Assert.Equal(7, Assert.IsType<AppliedNumber>(await Client.MaxAsync(Plain, key, 3, held.Guard)).Number);
            Assert.Equal(2, Assert.IsType<AppliedNumber>(await Client.AppendAsync(Plain, key, "x", held.Guard)).Number);
            Assert.Equal(RejectionReason.NotAnInteger, ReasonOf(await Client.AddAsync(Plain, key, 1, held.Guard)));

            var set = new CompareAndSetOperation(Bytes(key), Bytes("other"), Bytes("new")) { Guard = held.Guard };
            Assert.Equal(RejectionReason.PreconditionFailed, ReasonOf(await Client.WriteAsync(Plain, set)));
            Assert.IsType<Applied>(await Client.WriteAsync(Plain, set with { Expected = Bytes("7x") }));

            var unmet = Assert.IsType<AppliedBatch>(
                await Client.BatchAsync(Plain, [When.Absent(key)], [Do.Delete(key)], guard: held.Guard));
            Assert.Equal((false, 0), (unmet.Succeeded, unmet.Results.Length));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_holder_runs_an_else_branch(bool writes)
    {
        var held = await multiDc.Locks.WithoutGuards().AcquireAsync(Name);
        var guard = held.Guard;
        foreach (var key in Tags)
        {
            var result = Assert.IsType<AppliedBatch>(await SendAsync(key));
            Assert.False(result.Succeeded);
            Assert.Equal(writes ? 1 : null, Assert.Single(result.Results).Number);
        }

        await held.DisposeAsync();
        foreach (var key in Tags)
        {
            Assert.Equal(RejectionReason.FencingTokenStale, ReasonOf(await SendAsync(key)));
            Assert.Equal(writes ? 1 : 0, await Client.Keyspace(Plain).GetNumberAsync(key));
        }

        Task<WriteResult> SendAsync(string key) =>
            Client.BatchAsync(Plain, [When.ValueEquals(key, "never")], [Do.Delete(key)], [writes ? Do.Add(key, 1) : Do.Get(key)], guard);
    }

    [Fact]
    public async Task A_write_in_the_shard_of_the_lock_is_one_log_entry()
    {
        await using var held = await multiDc.Locks.AcquireAsync(Plain, Name, Ttl);
        var last = Assert.IsType<Applied>(await Client.PutAsync(Plain, Name, "v", held.Guard)).Revision.Value;
        Func<Task<WriteResult>>[] writes =
        [
            () => Client.PutAsync(Plain, Name, "v", held.Guard),
            () => Client.BatchAsync(Plain, [When.Absent(Name)], [Do.Delete(Name)], [Do.Get(Name)], held.Guard),
            () => Client.BatchAsync(Plain, [When.ValueEquals(Name, "v")], [Do.Delete(Name)], [Do.Put(Name, "w")], held.Guard),
        ];
        foreach (var write in writes)
        {
            Assert.Equal(++last, Assert.IsAssignableFrom<Applied>(await write()).Revision.Value);
        }
    }

    [Fact]
    public async Task A_transaction_over_other_shards_checks_the_lock()
    {
        await CreateTransactionalAsync();
        var held = await multiDc.Locks.AcquireAsync(Transactional, Name, Ttl);
        var space = Client.Keyspace(Transactional).WithGuard(held.Guard);
        await space.TransactAsync(tx => RaiseAsync(tx));
        var lost = await Assert.ThrowsAsync<MultiDcRejectedException>(() => space.TransactAsync(async tx =>
        {
            await RaiseAsync(tx);
            await held.DisposeAsync();
        }));
        Assert.Equal(RejectionReason.FencingTokenStale, lost.Reason);
        Assert.All(await space.GetManyAsync(Tags[1..]), static entry => Assert.Equal("1", entry!.ValueText()));

        static async Task RaiseAsync(MultiDcTransaction tx)
        {
            foreach (var key in Tags[1..])
            {
                tx.PutValue(key, await tx.GetNumberAsync(key) + 1);
            }
        }
    }

    [Fact]
    public async Task A_guard_does_not_let_a_batch_write_several_shards_without_transactions()
    {
        await using var held = await multiDc.Locks.AcquireAsync(Plain, Name, Ttl);
        var result = await Client.BatchAsync(Plain, null, Tags.Select(static key => Do.Put(key, "v")), guard: held.Guard);
        Assert.Equal(RejectionReason.InvalidArgument, ReasonOf(result));
        Assert.Contains("--transactions on", ((Rejected)result).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_serialized_guard_still_stands_for_its_lock()
    {
        using var services = new ServiceCollection().AddSerializer().BuildServiceProvider();
        var orleans = services.GetRequiredService<Serializer>();
        var held = await multiDc.Locks.AcquireAsync(Plain, Name, Ttl);
        Guard[] copies =
        [
            orleans.Deserialize<Guard>(orleans.SerializeToArray(held.Guard))!,
            JsonSerializer.Deserialize<Guard>(JsonSerializer.Serialize(held.Guard))!,
            Newtonsoft.Json.JsonConvert.DeserializeObject<Guard>(Newtonsoft.Json.JsonConvert.SerializeObject(held.Guard))!,
            JsonValueSerializer.Web.Deserialize<Guard>(JsonValueSerializer.Web.Serialize(held.Guard))!,
        ];
        Assert.All(copies, copy => Assert.Equal(held.Guard, copy));
        await held.DisposeAsync();
        await AssertFencedAsync(Plain, copies[0]);
    }

    [Fact]
    [Trait("Check", "true")]
    public async Task The_stored_form_of_a_guard_is_fixed()
    {
        var token = await Client.Keyspace(Plain).PutAsync("multidc.lock/{job}", "0123 host:1");
        var stored = $$"""{"Name":"job","Token":{{token.Value}},"Lock":"1:0:default:18:multidc.lock/{job}0123 host:1"}""";
        Assert.IsType<Applied>(await Client.PutAsync(Plain, "key", "v", JsonSerializer.Deserialize<Guard>(stored)!));

        await using var held = await multiDc.Locks.AcquireAsync(Plain, "new", Ttl);
        var owner = await Client.Keyspace(Plain).GetStringAsync("multidc.lock/{new}");
        Assert.Equal("1:1:default:18:multidc.lock/{new}" + owner, held.Guard.Lock);
        Assert.Equal("""{"Name":"job","Token":7}""", JsonSerializer.Serialize(new Guard(Name, 7)));
    }

    [Fact]
    public async Task What_a_lock_cannot_protect_is_refused()
    {
        await CreateTransactionalAsync();
        await using var held = await multiDc.Locks.AcquireAsync(Plain, Name, Ttl);
        await using var namesake = await multiDc.Locks.AcquireAsync(Transactional, Name, Ttl);
        var conditions = Enumerable.Repeat(When.Absent(Name), BatchOperation.MaxCompares);
        WriteResult[] results =
        [
            await Client.PutAsync(Transactional, Name, "v", held.Guard),
            await Client.WriteAsync(Plain, new GrantLeaseOperation(Bytes(Name), Ttl) { Guard = held.Guard }),
            await Client.BatchAsync(Plain, conditions, [Do.Put(Name, "v")], guard: held.Guard),
            await Client.PutAsync(Plain, Name, "v", held.Guard with { Lock = "" }),
            await Client.PutAsync(Plain, Name, "v", held.Guard with { Lock = "1:0:default:99:short" }),
            await Client.PutAsync(Plain, Name, "v", held.Guard with { Lock = "2" + held.Guard.Lock![1..] }),
        ];
        Assert.All(results, static result => Assert.Equal(RejectionReason.InvalidArgument, ReasonOf(result)));
    }

    [Fact]
    public async Task A_lock_with_the_longest_name_has_a_guard()
    {
        await using var held = await multiDc.Locks.WithoutGuards().AcquireAsync(new string('ä', 500));
        Assert.IsType<Applied>(await Client.PutAsync(Plain, Name, "v", held.Guard));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static RejectionReason ReasonOf(WriteResult result) => Assert.IsType<Rejected>(result).Reason;

    // Each write but the deletion leaves a key with the value 1.
    private static Func<MultiDcKeyspace, Task>[] Writes(string prefix) =>
    [
        space => space.DeleteAsync(prefix + "delete"),
        space => space.PutAsync(prefix + "put", "1"),
        space => space.PutAsync(prefix + "expiring", "1", new TimeToLive(Ttl)),
        space => space.PutValueAsync(prefix + "value", 1),
        space => space.TryPutAsync(prefix + "try", "1", null),
        space => space.TryPutAsync(prefix + "try-expiring", "1", null, new TimeToLive(Ttl)),
        space => space.AddAsync(prefix + "add", 1),
        space => space.AddAsync(prefix + "add-expiring", 1, new TimeToLive(Ttl)),
        space => space.MaxAsync(prefix + "max", 1),
        space => space.WriteAsync(Do.Append(prefix + "append", "1")),
        space => space.WriteAsync(new CompareAndSetOperation(Bytes(prefix + "set"), null, Bytes("1"))),
        space => space.UpdateAsync<int>(prefix + "update", static number => number + 1),
        space => space.BatchAsync([When.Absent(prefix + "batch")], [Do.Put(prefix + "batch", "1")]),
        space => space.BatchAsync([When.ValueEquals(prefix + "else", "never")], [], [Do.Put(prefix + "else", "1")]),
        space => space.TransactAsync(async tx => tx.PutValue(prefix + "tx", await tx.GetNumberAsync(prefix + "tx") + 1)),
    ];

    private async Task AssertFencedAsync(string keyspace, Guard guard)
    {
        foreach (var write in Tags.SelectMany(static tag => Writes($"{{{tag}}}/")))
        {
            var stale = await Assert.ThrowsAsync<MultiDcRejectedException>(() => write(Client.Keyspace(keyspace).WithGuard(guard)));
            Assert.Equal(RejectionReason.FencingTokenStale, stale.Reason);
        }

        Assert.Empty(await Client.ScanAsync(keyspace, "{").ToListAsync());
    }

    private async Task CreateTransactionalAsync() =>
        Assert.IsType<Applied>(await Client.CreateKeyspaceAsync(new KeyspaceDescriptor(Transactional, 8, []) { HasTransactions = true }));

    private async Task<(Guard Guard, IAsyncDisposable Release)> TakeAsync(string keyspace, string kind)
    {
        if (kind == "election")
        {
            var leadership = await multiDc.Locks.Election(keyspace, Name, Ttl).CampaignAsync("host");
            return (leadership.Guard, leadership);
        }

        if (kind == "service")
        {
            var taken = await multiDc.Locks.WithoutGuards(new() { Keyspace = keyspace }).AcquireAsync(Name);
            return (taken.Guard, taken);
        }

        var held = kind == "lock"
            ? await multiDc.Locks.AcquireAsync(keyspace, Name, Ttl)
            : await multiDc.Locks.AcquireSemaphoreAsync(keyspace, Name, 1, Ttl);
        return (held.Guard, held);
    }
}
