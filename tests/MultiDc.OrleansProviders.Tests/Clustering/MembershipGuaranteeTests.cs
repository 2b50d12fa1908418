using static MultiDc.OrleansProviders.Tests.Support.Given;

namespace MultiDc.OrleansProviders.Tests.Clustering;

/// <summary>The guarantees of a membership table, with the numbers that Orleans gives them.</summary>
[Trait("Tier", "quick")]
public sealed class MembershipGuaranteeTests : ClusteringTests
{
    [Fact]
    public async Task G01_G02_An_insert_and_an_update_commit_exactly_one_version()
    {
        var empty = await Table.ReadAllAsync();
        Assert.Equal((0, 0), (empty.Version.Version, empty.Members.Count));
        var inserted = await InsertAsync(Row(1, SiloStatus.Joining));
        Assert.Equal((1, TextOf(Row(1, SiloStatus.Joining))), (inserted.Version.Version, TextOf(inserted.Members.Single().Item1)));

        var active = Row(1);
        active.SuspectTimes = [];
        Assert.True(await UpdateAsync(active, inserted));
        var updated = await Table.ReadAllAsync();
        Assert.Equal((2, TextOf(active)), (updated.Version.Version, TextOf(updated.Members.Single().Item1)));
        Assert.Distinct(new[] { null, empty.Version.VersionEtag, inserted.Version.VersionEtag, updated.Version.VersionEtag });
        Assert.NotEqual(inserted.Members[0].Item2, updated.Members[0].Item2);
        Assert.False(await Table.InsertRowAsync(Row(2), new(4, updated.Version.VersionEtag)));
    }

    [Fact]
    public async Task G03_G04_G09_Another_instance_sees_the_same_rows_at_a_version_and_may_skip_versions()
    {
        var other = TableOf("eu");
        Assert.Equal(await TextAsync(), TextOf(await other.ReadAllAsync()));
        var written = await InsertAsync(Row(1), Row(2), Row(3));
        Assert.Equal(TextOf(written), TextOf(await other.ReadAllAsync()));
        Assert.True(await other.InsertRowAsync(Row(4), written.Version.Next()));
        Assert.Equal(4, (await Table.ReadAllAsync()).Members.Count);
    }

    [Fact]
    public async Task G05_A_dead_silo_stays_away_after_cleanup_and_its_successor_joins()
    {
        var before = await InsertAsync(Row(1, SiloStatus.Dead));
        await Table.CleanupDefunctSiloEntriesAsync(Noon);
        await Table.UpdateIAmAliveAsync(Row(1));
        Assert.False(await UpdateAsync(Row(1), before));
        Assert.Equal(Address(1, 8), (await InsertAsync(Row(1, generation: 8))).Members.Single().Item1.SiloAddress);
    }

    [Fact]
    public async Task G06_A_heartbeat_is_one_blind_write_and_changes_only_its_time()
    {
        var expected = await InsertAsync(Row(1), Row(2));
        expected.TryGet(Address(1))!.Item1.IAmAliveTime = Noon;
        Faults.OnRead = static (_, _) => RejectionReason.Unavailable;
        List<Type> writes = [];
        Faults.OnWrite = (_, operation) =>
        {
            writes.Add(operation.GetType());
            return null;
        };
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = Address(1), IAmAliveTime = Noon });
        Faults.OnRead = null;
        Assert.Equal(TextOf(expected), await TextAsync());
        Assert.Equal([typeof(Grains.PutOperation)], writes);
    }

    [Theory]
    [InlineData(SiloStatus.Dead)]
    [InlineData(SiloStatus.Active)]
    public async Task G07_G08_Tokens_from_before_a_heartbeat_write_a_status_or_a_vote(SiloStatus status)
    {
        var read = await InsertAsync(Row(1));
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = Address(1), IAmAliveTime = Noon });
        var row = Row(1, status);
        row.AddSuspector(Address(2), DateTime.SpecifyKind(Noon, DateTimeKind.Unspecified));
        Assert.True(await UpdateAsync(row, read));

        var stored = (await Table.ReadAllAsync()).Members.Single().Item1;
        Assert.Equal((status, Noon), (stored.Status, stored.IAmAliveTime));
        Assert.Equal(row.SuspectTimes, stored.SuspectTimes);
        Assert.All(stored.SuspectTimes!, static vote => Assert.Equal(DateTimeKind.Utc, vote.Item2.Kind));
    }

    [Fact]
    public async Task G10_to_G14_Stale_tokens_a_second_insert_and_a_missing_row_are_refused_without_effect()
    {
        var stale = await InsertAsync(Row(1), Row(2));
        Assert.True(await UpdateAsync(Row(2, SiloStatus.Stopping), stale));
        var fresh = await Table.ReadAllAsync();
        var (dead, freshETag) = (Row(1, SiloStatus.Dead), fresh.TryGet(Address(1))!.Item2);

        Assert.False(await Table.InsertRowAsync(Row(3), stale.Version.Next()));
        Assert.False(await Table.InsertRowAsync(Row(3), new(fresh.Version.Version + 1, stale.Version.VersionEtag)));
        Assert.False(await Table.UpdateRowAsync(dead, freshETag, stale.Version.Next()));
        Assert.False(await UpdateAsync(Row(2, SiloStatus.Dead), stale));
        Assert.False(await Table.UpdateRowAsync(Row(2), stale.TryGet(Address(2))!.Item2, fresh.Version.Next()));
        Assert.False(await Table.InsertRowAsync(dead, fresh.Version.Next()));
        Assert.False(await Table.UpdateRowAsync(Row(3), freshETag, fresh.Version.Next()));
        Assert.False(await Table.UpdateRowAsync(Row(3), null!, fresh.Version.Next()));
        Assert.Equal(TextOf(fresh), await TextAsync());
    }

    [Fact]
    public async Task G15_Reads_of_one_row_and_of_all_agree()
    {
        var all = await InsertAsync(Row(1), Row(2));
        Assert.Equal(TextOf(new MembershipTableData(all.TryGet(Address(2))!, all.Version)), TextOf(await Table.ReadRowAsync(Address(2))));
        Assert.Equal(TextOf(new MembershipTableData(all.Version)), TextOf(await Table.ReadRowAsync(Address(2, generation: 8))));
    }

    [Fact]
    public async Task G16_to_G19_What_goes_in_and_out_is_a_copy()
    {
        var (inserted, updated) = (Row(1), Row(2, SiloStatus.Stopping));
        var kept = await InsertAsync(inserted, Row(2));
        var keptText = TextOf(kept);
        Assert.True(await UpdateAsync(updated, kept));
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = Address(1), IAmAliveTime = Noon });
        Assert.Equal(keptText, TextOf(kept));

        var stored = await TextAsync();
        var returned = (await Table.ReadAllAsync()).Members.Concat((await Table.ReadRowAsync(Address(1))).Members);
        foreach (var row in returned.Select(static row => row.Item1).Concat([inserted, updated]))
        {
            row.Status = SiloStatus.Dead;
            row.SuspectTimes!.Clear();
        }

        Assert.Equal(stored, await TextAsync());
    }

    [Fact]
    public async Task G20_Of_many_writers_from_one_version_one_wins()
    {
        var read = await InsertAsync([.. Enumerable.Range(0, 10).Select(static number => Row(number))]);

        // All have read the table before any of them writes.
        var (arrived, all) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Faults.OnWrite = (_, _) => WriteFault.Custom(async send =>
        {
            _ = Interlocked.Increment(ref arrived) == 20 && all.TrySetResult();
            await all.Task;
            return await send();
        });
        var results = await Task.WhenAll(Enumerable.Range(0, 20).Select(number =>
            number < 10 ? UpdateAsync(Row(number, SiloStatus.Dead), read) : Table.InsertRowAsync(Row(77), read.Version.Next())));
        Assert.Single(results, true);
        Assert.Equal(11, (await Table.ReadAllAsync()).Version.Version);
    }

    [Fact]
    public async Task G21_G22_Readers_never_see_half_a_commit_and_all_writers_get_through()
    {
        var writing = Task.WhenAll(Enumerable.Range(0, 19).Select(number => Task.Run(async () =>
        {
            MembershipTableData read;
            MembershipEntry row;
            do
            {
                (read, row) = (await Table.ReadAllAsync(), Row(number));
                row.UpdateZone = read.Version.Version + 1;
            }
            while (!await Table.InsertRowAsync(row, read.Version.Next()));
        })));
        do
        {
            var (one, all) = (await Table.ReadRowAsync(Address(9)), await Table.ReadAllAsync());
            Assert.Equal(Enumerable.Range(1, all.Version.Version), all.Members.Select(static row => row.Item1.UpdateZone).Order());
            Assert.Equal(all.TryGet(Address(9))?.Item1.UpdateZone <= one.Version.Version, one.Members.Count == 1);
        }
        while (!writing.IsCompleted);

        await writing;
        Assert.Equal(19, (await Table.ReadAllAsync()).Members.Count);
    }

    [Fact]
    public async Task G23_Initializing_again_keeps_all()
    {
        var before = await InsertAsync(Row(1));
        await Table.InitializeMembershipTableAsync(true);
        await TableOf("eu").InitializeMembershipTableAsync(false);
        Assert.Equal(TextOf(before), await TextAsync());
    }

    [Theory]
    [InlineData("eu2")]
    [InlineData("eu}/alive/")]
    public async Task G24_G26_G27_Clusters_are_apart_and_deletion_takes_only_the_own(string otherId)
    {
        var other = TableOf(otherId);
        await other.InitializeMembershipTableAsync(true);
        Assert.True(await other.InsertRowAsync(Row(1, SiloStatus.Joining), (await other.ReadAllAsync()).Version.Next()));
        var (others, othersKeys) = (TextOf(await other.ReadAllAsync()), (await KeysAsync()).Except(["default/clusters/{eu}/table"]));
        await InsertAsync(Row(1));
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = Address(1), IAmAliveTime = Noon });

        var own = await TextAsync();
        await Table.DeleteMembershipTableEntriesAsync(otherId);
        Assert.Equal(own, await TextAsync());
        await Table.DeleteMembershipTableEntriesAsync("eu");
        Assert.Equal(othersKeys, await KeysAsync());
        Assert.Equal(others, TextOf(await other.ReadAllAsync()));
    }

    [Fact]
    public async Task G25_Cleanup_takes_only_dead_rows_that_are_strictly_older()
    {
        MembershipEntry[] dead = [.. Enumerable.Range(10, 5).Select(static number => Row(number, SiloStatus.Dead))];
        (dead[1].StartTime, dead[2].IAmAliveTime) = (Noon, Noon);
        dead[3].AddSuspector(Address(1), Noon);
        var living = Enum.GetValues<SiloStatus>().Except([SiloStatus.Dead]).Select(static status => Row((int)status, status)).ToArray();
        var before = await InsertAsync([.. dead, .. living]);
        await Table.UpdateIAmAliveAsync(new() { SiloAddress = dead[4].SiloAddress, IAmAliveTime = Noon });
        await Table.UpdateIAmAliveAsync(living[0]);

        await Table.CleanupDefunctSiloEntriesAsync(new DateTimeOffset(Noon).ToOffset(TimeSpan.FromHours(2)));
        var after = await Table.ReadAllAsync();
        Assert.Equal((before.Members.Count - 1, null, before.Version), (after.Members.Count, after.TryGet(Address(10)), after.Version));

        await Table.CleanupDefunctSiloEntriesAsync(Noon.AddTicks(1));
        Assert.Equal(living.Select(TextOf), (await Table.ReadAllAsync()).Members.Select(static row => TextOf(row.Item1)));
        Assert.Equal(["default/clusters/{eu}/alive/10.0.0.1:1000@7", "default/clusters/{eu}/table"], await KeysAsync());
    }
}
