using System.Text;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansProviders.Tests.Clustering;

namespace MultiDc.OrleansProviders.Tests.Formats;

/// <summary>The datacenter that a silo reports, which release 0.5.0 does not know.</summary>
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

    [Fact]
    public void Records_without_the_new_members_read_what_a_new_silo_writes()
    {
        var report = new SiloReport(12, 3, null) { Place = new("eu", "east") };

        Assert.Equal(new(12, 3, null), Reread<EarlierReport>(report));
        Assert.Equal(new(Table.Members[0].Silo, SiloStatus.Active), Assert.Single(Reread<EarlierTable>(Table).Members));
    }

    private static T Reread<T>(object written) =>
        StoredValue.JsonOf<T>(new KeyValueEntry(default, StoredValue.OfJson(written), default, default, default, default));

    internal sealed record EarlierReport(ulong Seen, int Grains, string? Objection);

    internal sealed record EarlierTable(int Version, EarlierMember[] Members);

    internal sealed record EarlierMember(SiloAddress Silo, SiloStatus Status);
}
