using System.Collections.Immutable;
using MultiDc.Raft;
using MultiDc.Server.Basics;
using MultiDc.Storage;
using MultiDc.Testing.Time;

namespace MultiDc.Server.Tests.Openings;

public sealed class RejoinHandshakeTests
{
    private static readonly ReplicaId B = GroupMembers.IdOf(OpeningsWorld.B);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(10);

    [Fact]
    public async Task One_of_two_others_is_enough_and_the_other_is_asked_until_it_is_there()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            await presenter.Accepted;
            Assert.Equal(0, world.Answered[OpeningsWorld.C]);
            world.Away.Clear();
            PassUntil(world, () => world.Answered[OpeningsWorld.C] > 0);
            Assert.False(presenter.Refused.IsCompleted);
        }
    }

    [Fact]
    public async Task One_that_has_presented_itself_is_asked_again_without_a_pause()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        world.Judge(OpeningsWorld.C).Hear(OpeningsWorld.A, new(3, 0, 0));
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            await presenter.Accepted;
            world.Away.Clear();

            // The clock stands still. The refusal shows that it was asked.
            presenter.EndPause(OpeningsWorld.C);
            await presenter.Refused.WaitAsync(TimeSpan.FromMinutes(2));
            Assert.Equal(1, world.Answered[OpeningsWorld.C]);
        }
    }

    [Fact]
    public async Task One_that_has_accepted_is_not_asked_again_before_the_pause_ends()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        world.Following[OpeningsWorld.B] = OpeningsWorld.C;
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            PassUntilAskedAgain(world, OpeningsWorld.B, 2);
            var (accepting, away) = (world.Asked[OpeningsWorld.B], world.Asked[OpeningsWorld.C]);
            presenter.EndPause(OpeningsWorld.B);
            presenter.EndPause(OpeningsWorld.C);
            Assert.True(SpinWait.SpinUntil(() => world.Asked[OpeningsWorld.C] > away, TimeSpan.FromMinutes(2)));
            Assert.Equal(accepting, world.Asked[OpeningsWorld.B]);
        }
    }

    [Fact]
    public async Task The_word_of_a_member_that_its_store_does_not_know_does_not_count()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        world.Members[OpeningsWorld.B] = GroupMembers.IdOf(OpeningsWorld.B, world.Disks[OpeningsWorld.B].Identity.StoreId).Value;
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            PassUntilAskedAgain(world, OpeningsWorld.B, 3);
            Assert.False(presenter.Accepted.IsCompleted);
            world.Away.Clear();
            PassUntil(world, presenter.Accepted);
        }
    }

    [Fact]
    public async Task The_word_of_a_founder_that_was_replaced_does_not_count()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        var (first, storage) = await world.OpenAsync();
        await OpeningsWorld.ReplaceAsync(storage, B, GroupMembers.IdOf(OpeningsWorld.B, Guid.NewGuid()));
        await first.DisposeAsync();
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            PassUntilAskedAgain(world, OpeningsWorld.B, 3);
            Assert.False(presenter.Accepted.IsCompleted);
        }
    }

    [Fact]
    public async Task Without_the_others_it_waits_and_says_so()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.UnionWith([OpeningsWorld.B, OpeningsWorld.C]);
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            PassUntilAskedAgain(world, OpeningsWorld.B, 3);
            Assert.False(presenter.Accepted.IsCompleted);
            Assert.Contains("0 of 2 other replicas", presenter.Detail);
            world.Away.Remove(OpeningsWorld.B);
            PassUntil(world, presenter.Accepted);
        }
    }

    [Fact]
    public async Task While_another_follows_a_leader_that_leader_is_waited_for()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        world.Following[OpeningsWorld.B] = OpeningsWorld.C;
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            PassUntilAskedAgain(world, OpeningsWorld.B, 3);
            Assert.False(presenter.Accepted.IsCompleted);

            // It has noticed that its leader is gone.
            world.Following.Clear();
            PassUntil(world, presenter.Accepted);
        }
    }

    [Fact]
    public async Task One_that_heard_more_refuses_it_even_after_it_began_to_take_part()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        world.Judge(OpeningsWorld.C).Hear(OpeningsWorld.A, new(3, 0, 0));
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            await presenter.Accepted;
            world.Away.Clear();
            PassUntil(world, presenter.Refused);
            Assert.Contains("it had taken part in term 3", (await presenter.Refused).Detail);
            Assert.Equal((await presenter.Refused).Detail, await world.OwnVerdictAsync());
        }
    }

    [Fact]
    public async Task An_honest_restart_is_accepted_by_those_who_heard_all_it_said()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        var (first, storage) = await world.OpenAsync();
        first.Start();
        await first.Accepted;
        await OpeningsWorld.WriteAsync(storage, 3, B, last: 5);
        world.Judge(OpeningsWorld.B).Hear(OpeningsWorld.A, new(3, B.Value, 5));
        await first.DisposeAsync();
        world.Disks[OpeningsWorld.A.Datacenter].Crash();

        var (second, _) = await world.OpenAsync();
        await using (second)
        {
            second.Start();
            await second.Accepted;
            Assert.False(second.Refused.IsCompleted);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_put_back_is_refused_whether_or_not_its_original_was_opened_again_since(bool wasOpenedAgain)
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        var (first, storage) = await world.OpenAsync();
        first.Start();
        await first.Accepted;
        await OpeningsWorld.WriteAsync(storage, 3, B, last: 5);
        var copy = world.Disks[OpeningsWorld.A.Datacenter].Copy();
        if (wasOpenedAgain)
        {
            for (var i = 0; i < 2; i++)
            {
                var (again, _) = await world.OpenAsync();
                again.Start();
                await again.Accepted;
                await again.DisposeAsync();
            }
        }
        else
        {
            await OpeningsWorld.WriteAsync(storage, 3, B, first: 6, last: 9);
            world.Judge(OpeningsWorld.B).Hear(OpeningsWorld.A, new(3, 0, 9));
        }

        await first.DisposeAsync();
        world.Disks[OpeningsWorld.A.Datacenter] = copy;
        var (restored, _) = await world.OpenAsync();
        await using (restored)
        {
            restored.Start();
            PassUntil(world, restored.Refused);
            Assert.Contains(
                wasOpenedAgain ? "its store has been opened with epoch 3, but now has epoch 2" : "its log had reached 3/9, but its store ends at 3/5",
                (await restored.Refused).Detail);
            Assert.NotNull(await world.OwnVerdictAsync());
        }
    }

    [Fact]
    public async Task A_forerunner_that_comes_late_is_fenced_and_its_store_is_not_blamed()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        var (late, _) = await world.OpenAsync();
        var (current, _) = await world.OpenAsync();
        await using (late)
        await using (current)
        {
            current.Start();
            await current.Accepted;
            late.Start();
            await late.Refused;
            Assert.False(late.Accepted.IsCompleted);
            Assert.Null(await world.OwnVerdictAsync());
            var answered = world.Answered[OpeningsWorld.B];
            current.PresentTo(OpeningsWorld.B);
            PassUntil(world, () => world.Answered[OpeningsWorld.B] > answered);
            Assert.False(current.Refused.IsCompleted);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_that_slept_while_others_moved_takes_part_again(bool haveBothMoved)
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        DatacenterId[] moved = haveBothMoved ? [OpeningsWorld.B, OpeningsWorld.C] : [OpeningsWorld.B];
        var founded = OpeningsWorld.GroupOf(OpeningsWorld.B, OpeningsWorld.C).Configuration;
        var ids = moved.ToDictionary(
            static datacenter => GroupMembers.IdOf(datacenter),
            datacenter => GroupMembers.IdOf(new ReplicaPlace(datacenter, 9), world.Disks[datacenter].Identity.StoreId));
        var group = new GroupConfiguration(founded.Voters.Select(voter => ids.GetValueOrDefault(voter, voter)))
        {
            Datacenters = founded.Datacenters.ToImmutableSortedDictionary(
                at => ids.GetValueOrDefault(at.Key, at.Key), static at => at.Value),
        };
        foreach (var datacenter in moved)
        {
            world.Members[datacenter] = ids[GroupMembers.IdOf(datacenter)].Value;
            world.Knowing[datacenter] = new(group, new(new(2), new(9)));
        }

        if (!haveBothMoved)
        {
            // Lost for good. The one that moved and this one are a majority, and have everything.
            world.Away.Add(OpeningsWorld.C);
        }

        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            PassUntil(world, () => presenter.Accepted.IsCompleted);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_voter_that_restarts_before_it_has_its_seat_takes_part_again(bool isAlone)
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Away.Add(OpeningsWorld.C);
        await using var presenter = await (isAlone ? world.OpenUnseatedAsync() : world.OpenUnseatedAsync(OpeningsWorld.B, OpeningsWorld.C));
        presenter.Start();

        // Without it there is no leader, and without a leader it gets no seat.
        PassUntil(world, () => presenter.Accepted.IsCompleted);
    }

    [Fact]
    public async Task One_that_was_alone_and_is_rolled_back_ends_as_soon_as_its_silo_learns_who_has_joined_since()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        foreach (var other in new[] { OpeningsWorld.B, OpeningsWorld.C })
        {
            world.Judge(other).Hear(OpeningsWorld.A, new(3, 0, 0));
        }

        var (presenter, _) = await world.OpenAsync([]);
        await using (presenter)
        {
            presenter.Start();
            await presenter.Accepted;
            Assert.Equal(0, world.Asked[OpeningsWorld.B]);
            world.Learn(OpeningsWorld.A.Datacenter, OpeningsWorld.B, OpeningsWorld.C);

            // A change of the ring arrives through the thread pool, so moving the clock does not bring it any closer.
            await presenter.Refused.WaitAsync(TimeSpan.FromMinutes(2));
            Assert.Contains("it had taken part in term 3", (await presenter.Refused).Detail);
        }

        // From now on the ring is known.
        var (next, _) = await world.OpenAsync([]);
        await using (next)
        {
            next.Start();
            PassUntil(world, next.Refused);
            Assert.False(next.Accepted.IsCompleted, "violation: a rolled-back store takes part");
        }
    }

    [Fact]
    public async Task Who_is_a_member_according_to_an_answer_is_asked_too()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        world.Knowing[OpeningsWorld.B] = new(OpeningsWorld.GroupOf(OpeningsWorld.B, OpeningsWorld.C).Configuration, new(new(2), new(9)));
        var (presenter, _) = await world.OpenAsync(OpeningsWorld.B);
        await using (presenter)
        {
            presenter.Start();
            PassUntil(world, () => world.Answered[OpeningsWorld.C] > 0);
            Assert.True(presenter.Accepted.IsCompleted);
        }
    }

    [Fact]
    public async Task In_a_group_that_did_not_change_each_other_replica_is_asked_once()
    {
        DrivenTime.Begin();
        using var world = new OpeningsWorld();
        var known = OpeningsWorld.GroupOf(OpeningsWorld.B, OpeningsWorld.C).Configuration;
        world.Knowing[OpeningsWorld.B] = new(known, new(new(2), new(9)));
        world.Knowing[OpeningsWorld.C] = new(known, new(new(2), new(8)));
        world.Learn(OpeningsWorld.A.Datacenter, OpeningsWorld.B, OpeningsWorld.C);
        var (presenter, _) = await world.OpenAsync();
        await using (presenter)
        {
            presenter.Start();
            await presenter.Accepted;
            world.Time.Pass(TimeSpan.FromSeconds(10), Step);
            Assert.Equal((1, 1), (world.Asked[OpeningsWorld.B], world.Asked[OpeningsWorld.C]));
        }
    }

    private static void PassUntilAskedAgain(OpeningsWorld world, DatacenterId datacenter, int times)
    {
        var until = world.Asked[datacenter] + times;
        PassUntil(world, () => world.Asked[datacenter] >= until);
    }

    private static void PassUntil(OpeningsWorld world, Task done) => PassUntil(world, () => done.IsCompleted);

    private static void PassUntil(OpeningsWorld world, Func<bool> isDone)
    {
        for (var i = 0; !isDone(); i++)
        {
            Assert.True(i < 10_000, "it does not come");
            world.Time.Pass(Step, Step);
        }
    }
}
