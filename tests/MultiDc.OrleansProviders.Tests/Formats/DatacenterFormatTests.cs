using System.Text;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.Clustering;

namespace MultiDc.OrleansProviders.Tests.Formats;

/// <summary>The datacenter that a silo reports.</summary>
[Trait("Tier", "quick")]
public sealed class DatacenterFormatTests
{
    private static readonly StoredTable Table = new StoredTable(0, []).With(ClusteringTests.Row(1), null, 1, "east")!;

    [Fact]
    [Trait("Check", "true")]
    public void A_membership_row_is_that_of_the_golden_file()
    {
        var golden = File.ReadAllLines(Repository.PathOf("tests/MultiDc.OrleansProviders.Tests/Formats/membership-1-extended.txt"));

        Assert.Equal(Assert.Single(golden), Encoding.UTF8.GetString(StoredValue.OfJson(Table)));
    }

    [Fact]
    public void A_row_keeps_its_datacenter_when_a_silo_in_another_one_updates_it() =>
        Assert.Equal("east", Assert.Single(Table.With(ClusteringTests.Row(1), "1", 2, "west")!.Members).Datacenter);
}
