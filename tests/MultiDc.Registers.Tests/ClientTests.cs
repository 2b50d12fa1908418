using MultiDc.Access;
using MultiDc.Backup;
using MultiDc.Testing.Tools;

namespace MultiDc.Registers.Tests;

/// <summary>Three datacenters with TLS and rights, and the keyspace <c>flags</c>.</summary>
public sealed class FlagsCluster : IAsyncLifetime
{
    public MultiDcTestCluster Cluster { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Cluster = await MultiDcTestCluster.StartAsync(new()
        {
            UseTls = true,
            ShardCount = 1,
            ConfigureClient = static options => options.DefaultTimeout = TimeSpan.FromSeconds(25),
        });
        await Cluster.WaitAsync(
            "the keyspace is created", () => Cluster.Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters("flags")),
            static result => result is Applied, static result => $"{result}");
        await Cluster.WaitUntilAllRunAsync();
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

[Trait("Tier", "cluster")]
public sealed class ClientTests(FlagsCluster shared) : IClassFixture<FlagsCluster>
{
    private MultiDcTestCluster Cluster => shared.Cluster;

    [Fact]
    public async Task The_typed_handle_works_from_every_datacenter()
    {
        var (east, west) = (FlagsIn("dc1"), FlagsIn("dc2"));
        Assert.Null(await west.GetStringAsync("primary"));
        await east.PutAsync("primary", "pg1");
        var first = (await west.GetEntryAsync("primary"))!;
        var lost = await Cluster.ClientIn("dc2").CompareAndSetAsync("flags", "primary", "pg0", "pg2");
        Assert.Equal(RejectionReason.PreconditionFailed, Assert.IsType<Rejected>(lost).Reason);
        Assert.IsType<Applied>(await Cluster.ClientIn("dc3").CompareAndSetAsync("flags", "primary", "pg1", "pg3"));
        Assert.Equal("pg3", await east.GetStringAsync("primary"));

        await west.DeleteAsync("primary");
        Assert.Null(await east.GetStringAsync("primary"));
        await east.PutAsync("primary", "pg1");
        Assert.Equal(first.ModifyRevision.Value + 3, (await west.GetEntryAsync("primary"))!.CreateRevision.Value);

        await east.UpdateAsync<int[]>("list", static before => [.. before ?? [], 1]);
        await west.UpdateAsync<int[]>("list", static before => [.. before ?? [], 2]);
        Assert.Equal("[1,2]", await east.GetStringAsync("list"));
    }

    [Fact]
    public async Task Three_datacenters_raise_one_counter_at_once()
    {
        var results = await Task.WhenAll(Cluster.Options.Datacenters.SelectMany(datacenter => Enumerable.Range(0, 4).Select(async _ =>
        {
            var own = new List<WriteResult>();
            while (own.Count(static result => result is Applied) < 15)
            {
                own.Add(await Cluster.ClientIn(datacenter).AddAsync("flags", "counter", 1));
            }

            return own;
        })));
        WriteResult[] all = [.. results.SelectMany(static own => own)];
        Assert.Equal(180, all.OfType<AppliedNumber>().Select(static applied => applied.Number).Distinct().Count());
        Assert.InRange(
            await FlagsIn("dc1").GetNumberAsync("counter"), 180, 180 + all.Count(static one => one is Unknown));
    }

    [Fact]
    public async Task A_datacenter_that_is_cut_off_serves_nothing_stale_and_the_others_go_on()
    {
        await FlagsIn("dc1").PutAsync("cut", "before");
        Cluster.Isolate("dc1");
        try
        {
            await FlagsIn("dc2").PutAsync("cut", "after");
            Assert.Equal("after", await FlagsIn("dc3").GetStringAsync("cut"));
            var read = await Cluster.ClientIn("dc1").GetAsync("flags", "cut"u8.ToArray(), ReadLevel.Local, TimeSpan.FromSeconds(1));
            Assert.True(read is ReadRejected || ((ReadServed)read).Entry!.ValueText() == "after", $"{read}");
        }
        finally
        {
            Cluster.Heal();
        }

        Assert.Equal("after", await FlagsIn("dc1").GetStringAsync("cut"));
    }

    [Fact]
    public async Task A_user_has_his_prefix_and_nothing_else()
    {
        var user = await Cluster.AddUserAsync("shop", "flags", "shop/", AccessRight.Write);
        await using var client = await MultiDcConnection.ConnectAsync(Cluster.SettingsFor("dc2", user));
        await client.Keyspace("flags").PutAsync("shop/open", "yes");
        Assert.Equal("yes", await client.Keyspace("flags").GetStringAsync("shop/open"));
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<Rejected>(await client.PutAsync("flags", "bank/open", "no")).Reason);
        Assert.Equal(RejectionReason.AccessDenied, Assert.IsType<ReadRejected>(await client.GetAsync("flags", "bank/open")).Reason);
    }

    [Fact]
    public async Task What_registers_cannot_do_is_refused_with_the_reason()
    {
        byte[] a = [1], b = [2];
        (WriteOperation Operation, string Reason)[] cases =
        [
            (new AppendOperation(a, b), "append"),
            (new PutOperation(a, new byte[RegisterLimits.MaxValueBytes + 1]), "more than 32768 bytes"),
            (new PutOperation(new byte[RegisterLimits.MaxKeyBytes + 1], b), "at most 1000"),
            (new PutOperation(a, b) { Guard = new("g", 1) }, "guards"),
            (new ExpiringPutOperation(a, b, new(TimeSpan.FromMinutes(1))), "times to live"),
            (BatchOperation.Of([Compare.Absent(a)], [new PutOperation(b, b)]), "several keys"),
        ];
        foreach (var (operation, reason) in cases)
        {
            var rejected = Assert.IsType<Rejected>(await Cluster.Client.WriteAsync("flags", operation));
            Assert.Equal(RejectionReason.InvalidArgument, rejected.Reason);
            Assert.Contains(reason, rejected.Detail);
        }
    }

    [Theory]
    [InlineData("primary/1", null)]
    [InlineData("primary/2", "before")]
    public async Task A_write_that_another_datacenter_has_settled_changes_nothing_when_it_arrives(string key, string? before)
    {
        await (before is null ? Task.CompletedTask : FlagsIn("dc1").PutAsync(key, before));
        var (paused, arriveAsync) = LateClient.Around(Cluster.ClientIn("dc1"));
        await Assert.ThrowsAsync<MultiDcOutcomeUnknownException>(() => paused.Keyspace("flags").UpdateStringAsync(key, _ => "given up"));
        await FlagsIn("dc2").UpdateStringAsync(key, static value => value ?? "settled");

        Assert.False(Assert.IsType<AppliedBatch>(await arriveAsync()).Succeeded);
        Assert.Equal(before ?? "settled", await FlagsIn("dc3").GetStringAsync(key));
    }

    [Theory]
    [InlineData("deleted", "saved", null)]
    [InlineData("changed", "saved", "since")]
    [InlineData("added", null, "since")]
    public async Task A_late_write_of_a_restore_does_not_undo_what_came_after_it(string key, string? saved, string? since)
    {
        using var folder = new TemporaryFolder();
        var (repository, flags) = (new BackupRepository(folder.New()), FlagsIn("dc2"));
        await (saved is null ? Task.CompletedTask : flags.PutAsync(key, saved));
        await repository.CreateAsync(Cluster.Client, new() { Keyspaces = ["flags"] });
        await (since is null ? flags.DeleteAsync(key) : flags.PutAsync(key, since));

        var (paused, arriveAsync) = LateClient.Around(Cluster.ClientIn("dc1"), answersToLose: 1);
        await repository.RestoreAsync(paused, new() { Overwrite = true });
        Assert.Equal(saved, await flags.GetStringAsync(key));

        await flags.PutAsync(key, "after");
        Assert.IsAssignableFrom<Applied>(await arriveAsync());
        Assert.Equal("after", await flags.GetStringAsync(key));
    }

    private MultiDcKeyspace FlagsIn(string datacenter) => Cluster.ClientIn(datacenter).Keyspace("flags");
}
