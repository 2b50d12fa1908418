using MultiDc.Host.Applications;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.Host.Tests.Applications;

/// <summary>Where the console draws an application's clusters, and when it calls them lost.</summary>
public sealed class ClusterPlacesTests
{
    private readonly List<SiloRecord> leases = [];
    private readonly Dictionary<string, SiloReport> reports = [];
    private readonly Dictionary<string, StoredTable> tables = [];
    private GlobalSettings settings = GlobalSettings.Default;

    [Fact]
    public void A_cluster_is_drawn_in_each_datacenter_that_has_its_silos()
    {
        AddSilo("wide", "east");
        AddSilo("wide", "east");
        AddSilo("wide", "west");

        Assert.Equal(["wide in east: open, 2 silos, 6 grains", "wide in west: open, 1 silos, 3 grains"], Describe());
    }

    [Fact]
    public void A_silo_without_a_datacenter_is_drawn_with_the_other_silos_of_its_cluster()
    {
        AddSilo("eu", null);
        AddSilo("eu", "east");
        AddSilo("us", null);

        Assert.Equal(["eu in east: open, 2 silos, 6 grains", "us in : open, 1 silos, 3 grains"], Describe());
    }

    [Fact]
    public void A_cluster_whose_members_have_no_lease_is_lost_even_after_its_reports_are_gone()
    {
        AddSilo("eu", "east");
        AddMember("us", "west", SiloStatus.Active);

        Assert.Equal("us in west: lost, 1 silos, 0 grains", Describe()[^1]);
    }

    [Fact]
    public void A_report_without_a_lease_means_a_lost_cluster_unless_its_table_shows_a_shutdown()
    {
        AddSilo("us", "west");
        leases.Clear();
        AddSilo("eu", "east");
        Assert.Equal("us in west: lost, 1 silos, 0 grains", Describe()[^1]);

        AddMember("us", "west", SiloStatus.Dead);
        Assert.Equal(["eu in east: open, 1 silos, 3 grains"], Describe());
    }

    [Fact]
    public void A_restored_copy_has_reports_but_no_clusters()
    {
        AddSilo("us", "west");
        leases.Clear();

        Assert.Empty(Describe());
    }

    [Fact]
    public void A_cluster_that_needs_no_lease_is_not_lost()
    {
        AddMember("us", "west", SiloStatus.Active);
        Assert.Equal(["us in west: registered, 1 silos, 0 grains"], Describe());

        AddSilo("eu", "east");
        settings = settings with { Off = [GlobalSettings.AllTypes] };
        Assert.Equal("us in west: registered, 1 silos, 0 grains", Describe()[^1]);

        settings = GlobalSettings.Default with { Drained = ["us"] };
        Assert.Equal("us in west: drained, 0 silos, 0 grains", Describe()[^1]);
    }

    private void AddSilo(string cluster, string? datacenter)
    {
        var id = $"{reports.Count}";
        leases.Add(new(id, cluster, id, id, id));
        reports[id] = new(1, 3, null) { Place = datacenter is null ? null : new(cluster, datacenter) };
    }

    private void AddMember(string cluster, string datacenter, SiloStatus status) => tables[cluster] = new StoredTable(0, [])
        .With(new() { SiloAddress = SiloAddress.FromParsableString("10.0.0.1:1@7"), Status = status }, null, 1, datacenter)!;

    private string[] Describe() =>
    [
        .. ClusterPlaces.Of(new(settings, 1, leases, reports), tables)
            .Select(static one => $"{one.Name} in {one.Datacenter}: {one.State}, {one.Silos} silos, {one.Grains} grains"),
    ];
}
