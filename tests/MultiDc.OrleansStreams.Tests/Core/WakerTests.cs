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

    private static string? SituationOf(string[] leases, string[] statuses)
    {
        var silos = Array.ConvertAll(leases, static id => new SiloRecord(id, "eu", id, id, id));
        var view = new ApplicationView(GlobalSettings.Default, 1, silos, statuses.ToDictionary(static id => id, static _ => Report));
        return StreamWaker.SituationOf(view, "a", "events");
    }
}
