using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Founding;

public sealed class ReplicaHomesTests
{
    private const string Silo = "dc1/silo-1";
    private const string Replica = "kv/0@dc1";
    private const string Second = "kv/0@dc1#2";
    private static readonly Guid Old = new(1, 0, 0, new byte[8]);
    private static readonly Guid New = new(2, 0, 0, new byte[8]);
    private static readonly Guid Newer = new(3, 0, 0, new byte[8]);

    private readonly Records ring = new();
    private readonly HashSet<Guid> present = [];
    private ulong version;

    private ReplicaHomes Register => new(ring);

    [Fact]
    public async Task The_first_that_claims_stays_the_home()
    {
        Assert.Equal(new(Old, 0), await ClaimAsync(Old));
        Assert.Equal(new(Old, 0), await ClaimAsync(New));
        Assert.Equal(new(Old, 0), await ClaimAsync(Old));
        Assert.Null(await Register.ClaimAsync("other", New, mayFound: false, []));
    }

    [Fact]
    public async Task A_silo_that_was_removed_gets_no_replicas_of_new_keyspaces()
    {
        Assert.True(await Register.ForgetAsync(Old));
        Assert.Null(await ClaimAsync(Old));
        Assert.Equal(new(New, 0), await ClaimAsync(New));
    }

    [Fact]
    public async Task A_new_store_under_the_silos_name_takes_the_place_of_one_that_is_gone()
    {
        await BeginAsync();
        Assert.True(await RegisterAsync(New));
        Assert.Equal(new(New, 1), await ClaimAsync(New));
        Assert.Equal(new(New, 1), await ClaimAsync(New));
    }

    [Fact]
    public async Task A_store_that_a_silo_may_have_is_not_retired()
    {
        await BeginAsync();
        present.Add(Old);
        Assert.False(await RegisterAsync(New));
        Assert.Equal(new(Old, 0), await ClaimAsync(New));
        present.Clear();
        Assert.True(await RegisterAsync(New));
        Assert.Equal(new(New, 1), await ClaimAsync(New));
    }

    [Fact]
    public async Task A_store_that_was_registered_before_retires_nobody()
    {
        await BeginAsync();
        Assert.True(await RegisterAsync(New, isNew: false));
        Assert.Equal(new(Old, 0), await ClaimAsync(New));
    }

    [Fact]
    public async Task A_store_that_moved_to_another_silo_is_not_retired_under_its_old_name()
    {
        await BeginAsync();
        Assert.True(await RegisterAsync(Old, isNew: false, silo: "dc1/silo-2"));
        Assert.True(await RegisterAsync(New));
        Assert.Equal(new(Old, 0), await ClaimAsync(New));
    }

    [Fact]
    public async Task A_retired_store_takes_nothing_back_also_when_its_successor_is_lost()
    {
        await BeginAsync();
        await RegisterAsync(New);
        await ClaimAsync(New);
        Assert.True(await RegisterAsync(Old, isNew: false));
        Assert.True(await RegisterAsync(Newer));
        Assert.Equal(new(New, 1), await ClaimAsync(Old));
        Assert.Equal(new(Newer, 2), await ClaimAsync(Newer));
    }

    [Fact]
    public async Task Of_two_that_claim_at_once_one_is_the_home()
    {
        await BeginAsync();
        await RegisterAsync(New);
        await RegisterAsync(Newer, silo: "dc1/silo-2");
        ReplicaHome? other = null;
        ring.BeforeWrite = async () =>
        {
            ring.BeforeWrite = null;
            other = await ClaimAsync(Newer);
        };
        Assert.Null(await ClaimAsync(New));
        Assert.Equal(new(Newer, 1), other);
        Assert.Equal(new(Newer, 1), await ClaimAsync(New));
    }

    [Fact]
    public async Task A_store_is_the_home_of_one_of_a_shards_replicas_in_its_datacenter_and_of_no_other()
    {
        Assert.Equal(new(Old, 0), await ClaimAsync(Old, Second));
        Assert.Null(await ClaimAsync(Old));
        Assert.Equal(new(New, 0), await ClaimAsync(New));
        Assert.Equal(new(New, 0), await ClaimAsync(Newer));
        Assert.Equal(new(New, 0), await ClaimAsync(Old));

        // Nor does it take the place of one that is lost.
        Assert.True(await RegisterAsync(Old, silo: "dc1/silo-2"));
        Assert.True(await RegisterAsync(New));
        Assert.True(await RegisterAsync(Newer));
        Assert.Null(await ClaimAsync(Old));
        Assert.Equal(new(Newer, 1), await ClaimAsync(Newer));
    }

    [Fact]
    public async Task A_store_that_claims_two_of_a_shards_replicas_at_once_gets_one()
    {
        ReplicaHome? other = null;
        ring.BeforeWrite = async () =>
        {
            ring.BeforeWrite = null;
            other = await ClaimAsync(Old, Second);
        };
        Assert.Null(await ClaimAsync(Old));
        Assert.Equal(new(Old, 0), other);
        Assert.Null(await ClaimAsync(Old));
        Assert.Equal(new(New, 0), await ClaimAsync(New));
    }

    // Wiped at every step, whether or not the write arrived, and also when what came in its place was lost at that step.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_crash_at_any_write_is_resumed(bool isWipedAgain)
    {
        for (var arrives = 0; arrives < 2; arrives++)
        {
            for (var step = 0; step < 5; step++)
            {
                ring.Clear();
                await BeginAsync();
                ring.CrashAt(step, arrives == 1);
                try
                {
                    Assert.True(await RegisterAsync(New));
                    await ClaimAsync(New);
                }
                catch (RingUnavailableException)
                {
                }

                ring.CrashAt(int.MaxValue, false);
                var store = isWipedAgain ? Newer : New;
                Assert.True(await RegisterAsync(store));
                var home = await ClaimAsync(store);
                Assert.Equal(store, home?.StoreId);
                Assert.True(home!.IsReplacement);
            }
        }
    }

    [Fact]
    public async Task A_home_that_is_lost_before_its_silos_record_names_it_is_replaced_too()
    {
        await BeginAsync();
        ring.CrashAt(2, false);
        await Assert.ThrowsAsync<RingUnavailableException>(() => RegisterAsync(New));
        ring.CrashAt(int.MaxValue, false);
        Assert.Equal(new(New, 1), await ClaimAsync(New));
        Assert.True(await RegisterAsync(Newer));
        Assert.Equal(new(Newer, 2), await ClaimAsync(Newer));
    }

    [Fact]
    public async Task A_forgotten_silos_store_is_replaced_by_any_store_that_asks_and_takes_nothing_back()
    {
        await BeginAsync();
        Assert.True(await RegisterAsync(New, silo: "dc1/silo-2"));
        Assert.Equal(new(Old, 0), await ClaimAsync(New));
        Assert.True(await Register.ForgetAsync(Old));
        Assert.True(await Register.ForgetAsync(Old));
        Assert.Equal(new(New, 1), await ClaimAsync(New));

        // It returns, and the new home is forgotten too.
        Assert.True(await RegisterAsync(Old, isNew: false));
        Assert.True(await Register.ForgetAsync(New));
        Assert.Equal(new(New, 1), await ClaimAsync(Old));
        Assert.Equal(new(Newer, 2), await ClaimAsync(Newer));
    }

    [Fact]
    public async Task A_new_silo_may_have_the_name_of_a_forgotten_one()
    {
        await BeginAsync();
        Assert.True(await Register.ForgetAsync(Old));
        Assert.True(await RegisterAsync(New));
        Assert.Equal(New, (await Register.ListAsync(new("dc1"), RingSnapshot.Empty)).LastStores["silo-1"]);
        Assert.Equal(new(New, 1), await ClaimAsync(New));
    }

    [Fact]
    public async Task The_record_of_a_forgotten_silo_keeps_the_first_format()
    {
        await Register.ForgetAsync(Old);
        var (key, value) = Assert.Single(await ring.ListAsync(""));
        Assert.Equal("retired/00000001-0000-0000-0000-000000000000", key);
        Assert.Equal("00000000000000000000000000000000", Convert.ToHexString(value.Span));
    }

    [Fact]
    public async Task What_is_known_of_a_datacenter_leaves_out_other_datacenters_and_dropped_keyspaces()
    {
        await BeginAsync();
        Assert.True(await RegisterAsync(New, silo: "dc2/silo-1"));
        Assert.Equal(new(New, 0), await ClaimAsync(New, "kv/0@dc2"));
        Assert.True(await Register.ForgetAsync(New));
        var ringWithKeyspace = RingSnapshot.Empty.WithKeyspace(new("kv", 1, [new("dc1"), new("dc2")]));
        var known = await Register.ListAsync(new("dc1"), ringWithKeyspace);
        Assert.Equal([new("silo-1", Old)], known.LastStores);
        Assert.Equal([new("kv/0@dc1", Old)], known.Homes);
        Assert.Equal("dc2/silo-1", known.Owners[New]);
        Assert.Equal(ReplicaHomes.NoSuccessor, known.Successors[New]);
        Assert.Empty((await Register.ListAsync(new("dc1"), ringWithKeyspace.WithoutKeyspace("kv", null))).Homes);
    }

    [Theory]
    [InlineData(0, "000102030405060708090A0B0C0D0E0F")]
    [InlineData(3, "0203000000000102030405060708090A0B0C0D0E0F")]
    [Trait("Check", "true")]
    public void Homes_are_what_they_were_in_every_version(int generation, string golden)
    {
        var home = new ReplicaHome(new Guid("03020100-0504-0706-0809-0a0b0c0d0e0f"), generation);
        Assert.Equal(golden, Convert.ToHexString(home.Serialize()));
        Assert.Equal(home, ReplicaHome.Deserialize(Convert.FromHexString(golden)));
        Assert.Throws<FormatException>(() => ReplicaHome.Deserialize(Convert.FromHexString("03" + golden[2..] + "00")));
    }

    [Theory]
    [InlineData(0, 0, true, "030000000000000000000102030405060708090A0B0C0D0E0F01000000000000000000000000000000")]
    [InlineData(2, 2, false, "030200000002000000000102030405060708090A0B0C0D0E0F00000000000000000000000000000000")]
    [InlineData(5, 3, true, "030500000003000000000102030405060708090A0B0C0D0E0F01000000000000000000000000000000")]
    [Trait("Check", "true")]
    public void Homes_of_replicas_that_move_stay_readable(int generation, int turn, bool isMoving, string golden)
    {
        var home =
            new ReplicaHome(new Guid("03020100-0504-0706-0809-0a0b0c0d0e0f"), generation) { Turn = turn, MovesTo = isMoving ? Old : null };
        Assert.Equal(golden, Convert.ToHexString(home.Serialize()));
        Assert.Equal(home, ReplicaHome.Deserialize(Convert.FromHexString(golden)));
        Assert.Throws<FormatException>(() => ReplicaHome.Deserialize(Convert.FromHexString("04" + golden[2..])));
    }

    [Fact]
    public async Task A_replica_moves_and_every_member_has_an_address_of_its_own()
    {
        await BeginAsync();
        Assert.Equal(Later(New, 1), await MoveAsync(Old, New));
        Assert.Equal(Later(New, 1), await MoveAsync(Old, New));
        Assert.Null(await MoveAsync(Old, Newer));

        // Both have a home until the group has decided.
        Assert.Equal(Old, (await Register.GetHomeAsync(Replica))?.StoreId);
        Assert.Equal(Later(New, 1), await Register.GetHomeAsync("kv/0@dc1#9"));
        Assert.True(await Register.CompleteMoveAsync(Member(1), New));
        Assert.True(await Register.CompleteMoveAsync(Member(1), New));
        Assert.Equal(Later(New, 1), await Register.GetHomeAsync(Replica));

        // And back, as another member.
        Assert.Null(await MoveAsync(Old, New));
        Assert.Equal(Later(Old, 2), await MoveAsync(New, Old));
        Assert.True(await Register.CompleteMoveAsync(Member(2), Old));
        Assert.True(await Register.CompleteMoveAsync(Member(1), New));
        Assert.Equal(Later(Old, 2), await Register.GetHomeAsync("kv/0@dc1#9"));
    }

    [Fact]
    public async Task A_replica_does_not_move_to_the_home_of_another_one_of_its_shard_nor_to_a_retired_store()
    {
        await BeginAsync();
        Assert.Equal(new(New, 0), await ClaimAsync(New, Second));
        Assert.Null(await MoveAsync(Old, New));
        Assert.True(await Register.ForgetAsync(Newer));
        Assert.Null(await MoveAsync(Old, Newer));

        // Nor does another one come to where it moves.
        var free = new Guid(4, 0, 0, new byte[8]);
        Assert.Equal(Later(free, 1), await MoveAsync(Old, free));
        Assert.Null(await Register.BeginMoveAsync(Member(0) with { Ordinal = 2 }, New, free, [Replica]));
        Assert.True(await Register.ForgetAsync(New));
        Assert.Null(await ClaimAsync(free, Second));
    }

    [Fact]
    public async Task A_move_that_was_given_up_leaves_its_number_to_nobody()
    {
        await BeginAsync();
        await MoveAsync(Old, New);
        Assert.True(await Register.WithdrawMoveAsync(Member(1)));
        Assert.True(await Register.WithdrawMoveAsync(Member(1)));
        Assert.Equal(new(Old, 1), await Register.GetHomeAsync("kv/0@dc1#9"));
        Assert.Equal(Later(New, 2), await MoveAsync(Old, New));
        Assert.True(await Register.WithdrawMoveAsync(Member(1)));
        Assert.Equal(Later(New, 2), await Register.GetHomeAsync("kv/0@dc1#17"));
    }

    [Fact]
    public async Task What_the_group_has_decided_counts_more_than_a_move_that_was_given_up()
    {
        await BeginAsync();
        await MoveAsync(Old, New);
        Assert.True(await Register.WithdrawMoveAsync(Member(1)));
        Assert.Equal(Later(Newer, 2), await MoveAsync(Old, Newer));
        Assert.True(await Register.CompleteMoveAsync(Member(1), New));
        Assert.Equal(New, (await Register.GetHomeAsync(Replica))?.StoreId);
        Assert.Equal(Later(Newer, 2), await Register.GetHomeAsync("kv/0@dc1#17"));
        Assert.True(await Register.CompleteMoveAsync(Member(2), Newer));
        Assert.Equal(Later(Newer, 2), await Register.GetHomeAsync(Replica));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_whose_silo_is_lost_while_it_moves_goes_on_or_gets_another_home(bool isTargetLostToo)
    {
        await BeginAsync();
        await MoveAsync(Old, New);
        Assert.True(await Register.ForgetAsync(Old));
        if (!isTargetLostToo)
        {
            // The new member takes the seat over, as planned.
            Assert.Equal(Old, (await ClaimAsync(Newer))?.StoreId);
            Assert.Equal(Later(New, 1), await Register.GetHomeAsync("kv/0@dc1#9"));
            return;
        }

        Assert.True(await Register.ForgetAsync(New));
        Assert.Equal(Later(Newer, 2), await ClaimAsync(Newer));
        Assert.Equal(Later(Newer, 2), await ClaimAsync(Newer));
        Assert.Equal(Old, (await Register.GetHomeAsync(Replica))?.StoreId);
        Assert.True(await Register.CompleteMoveAsync(Member(2), Newer));
        Assert.Equal(Later(Newer, 2), await Register.GetHomeAsync(Replica));
    }

    [Fact]
    public async Task A_voter_that_has_moved_leaves_only_when_its_group_has_replaced_it_and_not_when_another_store_asks_for_its_place()
    {
        await BeginAsync();
        var voter = Member(1);
        var world = new FoundingWorld(3) { Home = () => Register.GetHomeAsync(voter.ToString()) };
        var store = world.Current[voter.Datacenter] = world.NewStore();
        await MoveAsync(Old, store.Identity.StoreId);
        Assert.True(await Register.CompleteMoveAsync(voter, store.Identity.StoreId));

        // An operator forgets its silo, which was only cut off. Another silo is asked for the replica, and has not joined the group yet.
        Assert.True(await Register.ForgetAsync(store.Identity.StoreId));
        Assert.Equal(Newer, (await ClaimAsync(Newer))?.StoreId);

        // The silo is back. The group's leader is gone for a moment, so the voter looks whether it has been replaced.
        var ended = await world.FindSuccessorAsync(voter);
        Assert.True(ended is null, $"violation: the group counts on this voter, but it ends: {ended?.GetType().Name}: {ended?.Detail}");
    }

    [Fact]
    public async Task A_voter_whose_store_was_retired_by_mistake_is_not_refused_before_its_group_was_asked()
    {
        var world = new FoundingWorld(3) { Home = () => Register.GetHomeAsync(Replica) };
        var store = world.Current[Member(0).Datacenter] = world.NewStore();
        await ClaimAsync(store.Identity.StoreId);
        Assert.True(await Register.ForgetAsync(store.Identity.StoreId));
        Assert.Equal(new(Newer, 1), await ClaimAsync(Newer));
        Assert.False(await world.HasMovedAwayAsync(Member(0)));
        var successor = await new ReplicaRecords(store).GetReplacedByAsync(Member(0));
        Assert.True(successor is null, "violation: a voter is refused for good, and nobody asked its group");
    }

    [Fact]
    public async Task A_new_seat_is_founded_by_nobody_and_joined_by_the_first_that_asks()
    {
        await SetReplicasAsync(1);
        Assert.Null(await JoinAsync(New));
        await SetReplicasAsync(1, 2);
        Assert.Equal(new(New, 1), await JoinAsync(New));
        Assert.Equal(new(New, 1), await JoinAsync(Newer));

        // Whoever asks may know an earlier ring than the register.
        await SetReplicasAsync(2, 1);
        Assert.Null(await JoinAsync(New, "kv/0@dc1#3"));
    }

    [Fact]
    public async Task A_seat_that_is_taken_away_goes_to_a_new_member_when_it_is_wanted_again()
    {
        await SetReplicasAsync(1, 2);
        await JoinAsync(New);
        var seat = Member(0) with { Ordinal = 2 };
        var ring = await SetReplicasAsync(2, 1);
        Assert.True(await Register.VacateAsync(seat, ring));
        Assert.True(await Register.VacateAsync(seat, ring));

        // The member that had it learns that it has left, and its place counts no more.
        Assert.True((await Register.GetHomeAsync(Second))?.Turn > 0);
        Assert.Null(await JoinAsync(New));
        Assert.Empty((await Register.ListAsync(new("dc1"), RingSnapshot.Empty)).Seats);

        await SetReplicasAsync(1, 2);
        var again = await JoinAsync(New);
        Assert.Equal(Later(New, 3), again);
        Assert.True(await Register.CompleteMoveAsync(seat.Member(3), New));
        Assert.Equal(Later(New, 3), await Register.GetHomeAsync(Second));
    }

    [Fact]
    public async Task A_seat_is_not_taken_away_by_somebody_who_read_an_earlier_ring()
    {
        await SetReplicasAsync(1, 2);
        await JoinAsync(New);
        var earlier = await SetReplicasAsync(2, 1);
        await SetReplicasAsync(1, 2);
        Assert.False(await Register.VacateAsync(Member(0) with { Ordinal = 2 }, earlier), "violation: a voter that is wanted again would be erased");
        Assert.Equal(New, (await Register.GetHomeAsync(Second))?.StoreId);
    }

    // The keyspace has so many replicas in dc1, and shall have others.
    private async Task<ReadOnlyMemory<byte>> SetReplicasAsync(int now, int? next = null)
    {
        var present = RingSnapshot.Empty.WithKeyspace(new("kv", 1, [new("dc1")]) { Replicas = [now] });
        version++;
        var stored = RingSnapshotJson.Serialize(
            (next is { } count ? present.WithReplicas("kv", new Dictionary<DatacenterId, int> { [new("dc1")] = count }) : present) with { Version = new(version) });
        Assert.True(await ring.TryReplaceAsync("ring", await ring.GetAsync("ring"), stored, null));
        return stored;
    }

    private Task<ReplicaHome?> JoinAsync(Guid store, string seat = Second) => Register.ClaimAsync(seat, store, mayFound: false, []);

    private static ReplicaHome Later(Guid store, int turn) => new(store, turn) { Turn = turn };

    private static ReplicaAddress Member(int turn) => new ReplicaAddress(new("kv", 0), new("dc1")).Member(turn);

    private Task<ReplicaHome?> MoveAsync(Guid from, Guid to) => Register.BeginMoveAsync(Member(0), from, to, [Second]);

    private async Task BeginAsync()
    {
        Assert.True(await RegisterAsync(Old));
        Assert.Equal(new(Old, 0), await ClaimAsync(Old));
    }

    private Task<bool> RegisterAsync(Guid store, bool isNew = true, string silo = Silo) =>
        Register.RegisterAsync(silo, store, isNew, lost => Task.FromResult(present.Contains(lost)));

    private Task<ReplicaHome?> ClaimAsync(Guid store, string replica = Replica) => Register.ClaimAsync(replica, store, mayFound: true, [replica == Replica ? Second : Replica]);

    private sealed class Records : IRingRecords
    {
        private readonly Dictionary<string, byte[]> records = [];
        private int writesLeft = int.MaxValue;
        private bool lastArrives;

        public Func<Task>? BeforeWrite { get; set; }

        public void Clear() => records.Clear();

        public void CrashAt(int write, bool arrives) => (writesLeft, lastArrives) = (write, arrives);

        public Task<ReadOnlyMemory<byte>?> GetAsync(string key) =>
            Task.FromResult(records.TryGetValue(key, out var value) ? (ReadOnlyMemory<byte>?)value : null);

        public Task<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>> ListAsync(string prefix) =>
            Task.FromResult<IReadOnlyDictionary<string, ReadOnlyMemory<byte>>>(records
                .Where(record => record.Key.StartsWith(prefix, StringComparison.Ordinal))
                .ToDictionary(static record => record.Key, static record => (ReadOnlyMemory<byte>)record.Value));

        public async Task<bool> TryReplaceAsync(
            string key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, IReadOnlyCollection<KeyValuePair<string, ReadOnlyMemory<byte>?>>? unchanged)
        {
            if (BeforeWrite is { } before && key.StartsWith("home/", StringComparison.Ordinal))
            {
                await before();
            }

            var isCrash = writesLeft-- <= 0;
            if (isCrash && !lastArrives)
            {
                throw new RingUnavailableException("crashed");
            }

            var isExpected = Is(key, expected) && (unchanged ?? []).All(other => Is(other.Key, other.Value));
            if (isExpected)
            {
                records[key] = value.ToArray();
            }

            return isCrash ? throw new RingUnavailableException("crashed") : isExpected;
        }

        private bool Is(string key, ReadOnlyMemory<byte>? expected) =>
            records.TryGetValue(key, out var present) ? expected is { } wanted && wanted.Span.SequenceEqual(present) : expected is null;
    }
}
