using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.SecondClusters;

namespace MultiDc.OrleansProviders.Tests.SecondClusters;

/// <summary>Which silos of other clusters keep a silo from starting.</summary>
[Trait("Tier", "quick")]
public sealed class RivalRuleTests
{
    private static readonly OwnTypes Unmarked = new([], ["cart"], []);
    private static readonly OwnTypes Marked = new([], [], ["cart"]);
    private static readonly StoredSilo Self = Stored(5, isAdmitted: false);

    [Theory]
    [InlineData(4, false, true)]
    [InlineData(4, true, true)]
    [InlineData(6, false, false)]
    [InlineData(6, true, true)]
    public void Only_a_later_candidate_is_ignored(int created, bool isAdmitted, bool isRival) =>
        Assert.Equal(isRival, HasRival(Unmarked, ApplicationView.Empty, Stored(created, isAdmitted)));

    [Theory]
    [InlineData("web-1", false)]
    [InlineData("web-2", true)]
    public void A_former_process_at_the_same_port_of_the_same_machine_is_ignored(string host, bool isRival)
    {
        var former = Stored(4, isAdmitted: true);
        former = former with { Silo = former.Silo with { Host = host, Address = Given.Address(5, generation: 6).ToParsableString() } };
        Assert.Equal(isRival, HasRival(Unmarked, ApplicationView.Empty, former));
    }

    [Fact]
    public void A_cluster_with_other_classes_is_no_rival() =>
        Assert.False(HasRival(new([], ["stock"], []), ApplicationView.Empty, Stored(4, isAdmitted: true)));

    [Fact]
    public void A_marked_class_may_run_beside_copies_but_not_beside_a_global_grain()
    {
        Assert.False(HasRival(Marked, ApplicationView.Empty, Stored(4, isAdmitted: true)));
        Assert.False(HasRival(Marked, Leased([], ["cart"])));
        Assert.True(HasRival(Marked, Leased(["cart"], [])));
        Assert.True(HasRival(Unmarked, Leased([], ["cart"])));
    }

    [Theory]
    [InlineData(false, "*")]
    [InlineData(false, "cart")]
    [InlineData(true, "stock")]
    [InlineData(true, "cart", GlobalSettings.UntilAgreed)]
    public void Only_an_operator_allows_copies(bool isRival, params string[] off) =>
        Assert.Equal(isRival, HasRival(Unmarked, Leased(["cart"], [], off)));

    [Theory]
    [InlineData(true)]
    [InlineData(false, "cart")]
    public void A_switch_that_turns_a_type_on_allows_no_new_copies(bool isRival, params string[] next)
    {
        var off = Leased(["cart"], [], "cart", "stock");
        var switching = new ApplicationView(off.Settings with { Next = next }, 2, [.. off.Silos.Values], off.Statuses);
        Assert.Equal(isRival, HasRival(Unmarked, switching));
    }

    [Theory]
    [InlineData(true, true, 0, "Yield")]
    [InlineData(false, true, 0, "Wait")]
    [InlineData(true, false, 9, "Wait")]
    [InlineData(true, false, 10, "Remove")]
    public void Only_a_write_proves_that_a_rival_runs(bool isAdmitted, bool hasWritten, int seconds, string verdict)
    {
        var rival = new Rival("key", "us", "", ["cart"], Stored(4, isAdmitted));
        Assert.Equal(verdict, $"{RivalRules.Judge(rival, hasWritten, TimeSpan.FromSeconds(seconds))}");
    }

    private static bool HasRival(OwnTypes own, ApplicationView view, params StoredSilo[] others) =>
        RivalRules.Find(own, Self, [Self, .. others], view).Any();

    private static StoredSilo Stored(int created, bool isAdmitted) => new(
        $"{created}", (ulong)created, 9, new($"dc{created}", Given.Address(created).ToParsableString(), "web-1", ["cart"], [], isAdmitted));

    private static ApplicationView Leased(string[] global, string[] cluster, params string[] off) => new(
        GlobalSettings.Default with { Off = off }, 1, [new("7", "us", Given.Address(7).ToParsableString(), "", "")],
        new Dictionary<string, SiloReport>
        {
            ["7"] = new(1, 0, null) { Classes = new(global, cluster, [], new Dictionary<string, ushort>()) },
        });
}
