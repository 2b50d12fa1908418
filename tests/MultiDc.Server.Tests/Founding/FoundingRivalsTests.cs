using System.Collections.Immutable;
using System.Net;
using MultiDc.Server.Replicas.Founding;
using Orleans.Runtime;

namespace MultiDc.Server.Tests.Founding;

public sealed class FoundingRivalsTests
{
    private readonly SortedDictionary<string, FoundingRivals> silos = new(StringComparer.Ordinal);
    private readonly HashSet<string> founded = [];
    private readonly HashSet<string> silent = [];
    private readonly HashSet<string> dead = [];

    [Fact]
    public async Task One_that_is_alone_founds()
    {
        Join("a");
        Assert.Null(await silos["a"].FindAsync());
    }

    [Fact]
    public async Task Who_comes_second_leaves_it_to_the_first_in_whatever_order_their_names_are()
    {
        Join("b");
        Assert.Null(await silos["b"].FindAsync());
        Join("a");
        Assert.NotNull(await silos["a"].FindAsync());
        founded.Add("b");
        Assert.Equal("silo b belongs to a system already", await silos["a"].FindAsync());
        Assert.True(silos["a"].HasFounder);
        Assert.False(silos["a"].IsStanding);
    }

    // Each looks several times, in every order that matters, as soon as it is in the table.
    [Fact]
    public async Task Of_those_that_start_together_exactly_one_founds()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            silos.Clear();
            founded.Clear();
            var random = new Random(seed);
            var going = new List<string>();
            for (var step = 0; step < 60; step++)
            {
                var name = ((char)('a' + random.Next(3))).ToString();
                if (!silos.TryGetValue(name, out var silo))
                {
                    Join(name);
                }
                else if (!founded.Contains(name) && !going.Contains(name) && await silo.FindAsync() is null)
                {
                    going.Add(name);
                }
                else if (going.Contains(name) && random.Next(4) == 0)
                {
                    founded.Add(name);
                }
            }

            Assert.True(going.Count == 1, $"violation: with seed {seed}, {going.Count} silos found the system");
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_that_does_not_answer_may_have_founded_so_the_others_wait_until_it_does(bool isDead)
    {
        Join("a");
        Join("b");
        (isDead ? dead : silent).Add("a");
        for (var look = 0; look < 1000; look++)
        {
            Assert.StartsWith("silo a does not answer, and may have bootstrapped the system", await silos["b"].FindAsync());
        }

        dead.Clear();
        silent.Clear();
        Assert.Null(await silos["b"].FindAsync());
    }

    [Fact]
    public async Task Only_an_operator_gives_a_silent_one_up_and_no_other()
    {
        Join("a");
        Join("b");
        Join("c");
        silent.Add("a");
        Assert.False(silos["c"].GiveUp("a"));
        Assert.NotNull(await silos["c"].FindAsync());
        Assert.False(silos["c"].GiveUp("b"));
        Assert.True(silos["c"].GiveUp("a"));
        Assert.Null(await silos["c"].FindAsync());

        // Whoever has seen the system counts all the same.
        founded.Add("b");
        Assert.Equal("silo b belongs to a system already", await silos["c"].FindAsync());
    }

    [Fact]
    public async Task A_dead_one_that_the_membership_table_forgets_is_waited_for_all_the_same()
    {
        Join("a");
        Join("b");
        dead.Add("a");
        Assert.NotNull(await silos["b"].FindAsync());
        silos.Remove("a");
        Assert.StartsWith("silo a does not answer", await silos["b"].FindAsync());
    }

    [Fact]
    public async Task All_that_do_not_answer_are_named_at_once()
    {
        foreach (var name in (string[])["a", "b", "c"])
        {
            Join(name);
        }

        silent.UnionWith(["a", "b"]);
        var reason = await silos["c"].FindAsync();
        Assert.StartsWith("silos a, b do not answer, and may have bootstrapped the system", reason);
        Assert.EndsWith("'multidc silo forget a --lost'", reason);
        Assert.True(silos["c"].GiveUp("a"));
        Assert.StartsWith("silo b does not answer", await silos["c"].FindAsync());
    }

    // Orleans draws a new name at each start of an application that gives none.
    [Fact]
    public async Task One_command_gives_up_all_silent_silos_whose_names_Orleans_drew_and_no_other()
    {
        List<Rival> rivals =
        [
            .. new[] { "dc1/Silo_0a1b2", "dc1/Silo_3c4d5", "dc1/Silo_6e7f8", "dc1/Silo_north" }.Select(static (name, i) =>
                new Rival(name, SiloAddress.New(IPAddress.Loopback, i + 1, 1), IsDead: true)),
        ];
        var silo = new FoundingRivals(
            () => Task.FromResult<IReadOnlyList<Rival>>(rivals), static _ => Task.FromResult<RingClaim?>(null), "dc1/new");
        Assert.StartsWith(
            "silos dc1/Silo_north, dc1/Silo_0a1b2 and 2 more whose names Orleans drew do not answer", await silo.FindAsync());
        Assert.True(silo.GiveUp("dc1/Silo_0a1b2"));
        Assert.StartsWith("silo dc1/Silo_north does not answer", await silo.FindAsync());
        Assert.True(silo.GiveUp("dc1/Silo_north"));
        Assert.Null(await silo.FindAsync());

        // Nobody has spoken of this one.
        rivals.Add(new("dc1/Silo_99999", SiloAddress.New(IPAddress.Loopback, 9, 1), IsDead: true));
        Assert.StartsWith("silo dc1/Silo_99999 does not answer", await silo.FindAsync());
    }

    [Fact]
    public async Task A_silo_that_runs_without_MultiDc_is_not_waited_for()
    {
        var known = Member(1, "api", SiloStatus.Active);
        var unknown = Member(2, "web", SiloStatus.Active);
        var dead = Member(3, "dc1/x", SiloStatus.Dead);
        var beforeClockStep = new ClusterMember(SiloAddress.New(IPAddress.Loopback, 2, 3600), SiloStatus.Dead, "web");
        ClusterMember[] members = [known, unknown, dead, beforeClockStep, Member(4, "self", SiloStatus.Active)];
        var cluster = new ClusterMembershipSnapshot(members.ToImmutableDictionary(static member => member.SiloAddress), new(1));
        var rivals = FoundingRivals.In(
            cluster,
            silo => silo.Equals(known.SiloAddress)
                ? new Dictionary<string, string> { ["zone"] = "1" }
                : ImmutableDictionary<string, string>.Empty,
            new("dc1"), "self");
        Rival[] expected =
        [
            new("dc1/api", known.SiloAddress, IsDead: false, IsWithoutMultiDc: true),
            new("dc1/web", unknown.SiloAddress, IsDead: false),
            new("dc1/x", dead.SiloAddress, IsDead: true),
        ];
        Assert.Equal(expected, rivals.OrderBy(static rival => rival.Name, StringComparer.Ordinal));

        var silo = new FoundingRivals(
            () => Task.FromResult<IReadOnlyList<Rival>>([.. rivals.Where(static rival => rival.IsWithoutMultiDc)]),
            static _ => Task.FromResult<RingClaim?>(null), "dc1/self");
        Assert.Null(await silo.FindAsync());

        static ClusterMember Member(int port, string name, SiloStatus status) =>
            new(SiloAddress.New(IPAddress.Loopback, port, 1), status, name);
    }

    [Fact]
    public async Task One_that_stands_down_leaves_it_to_the_next()
    {
        Join("a");
        Join("b");
        Join("c");
        silent.Add("c");
        Assert.NotNull(await silos["a"].FindAsync());
        silent.Clear();
        Assert.Equal("silo a is about to found the system too", await silos["b"].FindAsync());
        silos["a"].StandDown();
        Assert.Null(await silos["b"].FindAsync());
    }

    [Fact]
    public async Task Without_the_membership_table_nobody_founds()
    {
        var alone = new FoundingRivals(
            static () => throw new TimeoutException("Redis is away"), static _ => Task.FromResult<RingClaim?>(null), "a");
        Assert.Equal("cannot read the cluster's membership table: Redis is away", await alone.FindAsync());
    }

    private void Join(string name) => silos[name] = new(
        () => Task.FromResult<IReadOnlyList<Rival>>(
            [.. silos.Keys.Where(other => other != name).Select(other => new Rival(other, AddressOf(other), dead.Contains(other)))]),
        address =>
        {
            var other = silos.Keys.Single(one => AddressOf(one).Equals(address));
            return Task.FromResult<RingClaim?>(
                silent.Contains(other) ? null
                : founded.Contains(other) ? RingClaim.Founded
                : silos[other].IsStanding ? RingClaim.Standing
                : RingClaim.None);
        },
        name);

    private static SiloAddress AddressOf(string name) => SiloAddress.New(new IPEndPoint(IPAddress.Loopback, name[0]), 1);
}
