using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Control.Balancing;
using MultiDc.Server.Ring;

namespace MultiDc.Server.Tests.Balancing;

/// <summary>What the register of homes and Orleans say is put together.</summary>
public sealed class BalanceViewTests
{
    private static readonly DatacenterId East = new("east");
    private static readonly ReplicaAddress Seat = new(new("kv", 0), East);
    private static readonly Guid[] Stores = [.. Enumerable.Range(1, 5).Select(static i => new Guid(i, 0, 0, new byte[8]))];

    [Fact]
    public void Silos_are_known_by_their_last_stores_also_when_they_are_down()
    {
        // Silo b has lost a disk, c was forgotten, d is not registered yet.
        var view = View(
            new() { ["a"] = Stores[0], ["b"] = Stores[1], ["c"] = Stores[2] },
            new() { [Stores[1]] = Stores[3], [Stores[2]] = ReplicaHomes.NoSuccessor },
            ("a", Stores[0]), ("d", Stores[4]));
        Assert.Null(view.Obstacle);
        Assert.Equal(["a True", "b False", "d True"], Datacenter(view).Silos.Select(static silo => $"{silo.Name} {silo.IsRunning}"));
        Assert.Equal("b", view.SiloOf(Stores[3]));
        Assert.Null(view.SiloOf(Stores[2]));
    }

    [Fact]
    public void A_store_belongs_to_the_silo_that_has_it_now()
    {
        var view = View(new() { ["a"] = Stores[0] }, [], ("b", Stores[0]));
        Assert.Equal("b", view.SiloOf(Stores[0]));
        Assert.Equal("b", Assert.Single(Datacenter(view).Seats).Home);
    }

    [Fact]
    public void A_replica_that_moves_has_two_homes_and_one_that_a_drained_silo_has_does_not_rest()
    {
        var home = new ReplicaHome(Stores[0], 0) { MovesTo = Stores[1] };
        var view = View(new() { ["a"] = Stores[0], ["b"] = Stores[1] }, [], home, ("a", Stores[0]), ("b", Stores[1]));
        var seat = Assert.Single(view.ToDatacenter(East, static _ => true, static _ => true).Seats);
        Assert.Equal(("a", "b", true, false), (seat.Home, seat.MovingTo, seat.IsResting, seat.AreOthersUp));
        Assert.Equal((Seat, home), Assert.Single(view.Moving));
        var drained = view with { Settings = view.Settings with { Leaving = ["a"] } };
        Assert.False(Assert.Single(drained.ToDatacenter(East, static _ => true, static _ => false).Seats).IsResting);
        Assert.Equal(["a"], Datacenter(drained).Silos.Where(static silo => silo.IsLeaving).Select(static silo => silo.Name));
    }

    [Fact]
    public void Nothing_is_balanced_over_a_shared_database_or_before_all_silos_answer()
    {
        Assert.True(View([], [], ("a", Stores[0]), ("b", Stores[0])) is { IsShared: true, Obstacle: null });
        Assert.False(View([], [], ("a", Stores[0]), ("b", Stores[1])).IsShared);
        Assert.Contains("b does not say", View([], [], ("a", Stores[0]), ("b", null)).Obstacle);
    }

    private static SiloPlace PlaceOf(string silo, int number) =>
        new(SiloAddress.New(new(System.Net.IPAddress.Loopback, 1000 + number), 1), silo, East, 1);

    private static BalancedDatacenter Datacenter(BalanceView view) => view.ToDatacenter(East, static _ => false, static _ => false);

    private static BalanceView View(
        Dictionary<string, Guid> last, Dictionary<Guid, Guid> successors, params (string Name, Guid? Store)[] running) =>
        View(last, successors, new ReplicaHome(Stores[0], 0), running);

    private static BalanceView View(
        Dictionary<string, Guid> last, Dictionary<Guid, Guid> successors, ReplicaHome home, params (string Name, Guid? Store)[] running) =>
        new(
            BalanceSettings.Default,
            new(last, new Dictionary<Guid, string>(), successors, new Dictionary<string, Guid>())
            {
                Seats = new Dictionary<ReplicaAddress, ReplicaHome> { [Seat] = home },
            },
            [.. running.Select(static (one, i) => (PlaceOf(one.Name, i), one.Store))],
            RingSnapshot.Empty);
}
