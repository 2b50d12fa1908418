using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansStreams.Runtime;

namespace MultiDc.OrleansStreams.Tests.Core;

public sealed class WakerTests
{
    private static readonly SiloReport Report = new(0, 0, null)
    {
        Classes = new([], [], [], new Dictionary<string, ushort>()) { Streams = ["events"] },
    };

    [Fact]
    public void A_silo_that_came_and_went_between_two_looks_causes_a_scan()
    {
        var before = SituationOf(leases: ["a"], statuses: ["a"]);

        Assert.NotNull(before);
        Assert.Equal(before, SituationOf(leases: ["a"], statuses: ["a"]));
        Assert.NotEqual(before, SituationOf(leases: ["a"], statuses: ["a", "b"]));
    }

    [Fact]
    public void A_restore_that_began_and_ended_between_two_looks_causes_a_scan() =>
        Assert.NotEqual(SituationOf(leases: ["a"], statuses: ["a"]), SituationOf(leases: ["a"], statuses: ["a"], endedHolds: 1));

    [Fact]
    public void A_withdrawal_causes_a_scan_by_a_silo_that_is_reachable()
    {
        Assert.NotEqual(SituationIn("a", withdrawn: null), SituationIn("a", withdrawn: "b"));
        Assert.Null(SituationIn("a", withdrawn: "a"));
        Assert.NotNull(SituationIn("b", withdrawn: "a"));

        static string? SituationIn(string lease, string? withdrawn)
        {
            SiloRecord[] silos = [new("a", "eu", "a", "a", "a"), new("b", "us", "b", "b", "b")];
            var reports = silos.ToDictionary(
                static silo => silo.Id, silo => Report with { Links = new([], [], silo.Id == withdrawn ? silo.Cluster : null) });
            return StreamWaker.SituationOf(new(GlobalSettings.Default, 1, silos, reports), endedHolds: 0, lease, "events");
        }
    }

    private static string? SituationOf(string[] leases, string[] statuses, int endedHolds = 0)
    {
        var silos = Array.ConvertAll(leases, static id => new SiloRecord(id, "eu", id, id, id));
        var view = new ApplicationView(GlobalSettings.Default, 1, silos, statuses.ToDictionary(static id => id, static _ => Report));
        return StreamWaker.SituationOf(view, endedHolds, "a", "events");
    }
}
