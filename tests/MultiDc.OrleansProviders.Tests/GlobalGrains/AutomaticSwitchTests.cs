using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains;

/// <summary>Which switch the silos order. In the new version, cart and purse are global. Only that version has a purse.</summary>
[Trait("Tier", "quick")]
public sealed class AutomaticSwitchTests
{
    private const string Mark = GlobalSettings.UntilAgreed;

    private static readonly SiloClasses Old = new([], ["cart"], [], new Dictionary<string, ushort>());
    private static readonly SiloClasses New = Old with { Global = ["cart", "purse"], Cluster = [] };

    [Fact]
    public void A_type_is_turned_off_while_the_silos_disagree() =>
        Assert.Equal(["cart", Mark, "stock"], AutomaticSwitch.Plan(ViewOf(["stock"], Old, New), [])!);

    [Fact]
    public void Types_that_may_share_transactions_are_turned_off_together() =>
        Assert.Equal(["cart", "purse", Mark], AutomaticSwitch.Plan(ViewOf([], Old, New), ["cart", "purse"])!);

    [Theory]
    [InlineData("*")]
    [InlineData("cart")]
    [InlineData("cart", Mark)]
    public void A_type_that_is_off_needs_no_switch(params string[] off) => Assert.Null(AutomaticSwitch.Plan(ViewOf(off, Old, New), []));

    [Fact]
    public void Only_the_types_of_the_silos_are_turned_on_again() =>
        Assert.Equal(["stock"], AutomaticSwitch.Plan(ViewOf(["cart", Mark, "stock"], New, New), [])!);

    [Fact]
    public void A_silo_that_has_not_reported_has_not_agreed() => Assert.Null(AutomaticSwitch.Plan(ViewOf(["cart", Mark], New, null), []));

    [Fact]
    public void A_silo_of_the_old_version_that_returns_during_the_switch_ends_it()
    {
        var view = ViewOf(GlobalSettings.Default with { Off = ["cart", Mark, "stock"], Next = ["stock"] }, Old, New);

        var settings = view.ConcludeSwitch()!;

        Assert.Equal(["cart"], settings.OffUntilAgreed);
        Assert.Contains("'cart' is global", settings.Objection);
    }

    private static ApplicationView ViewOf(string[] off, params SiloClasses?[] silos) =>
        ViewOf(GlobalSettings.Default with { Off = off }, silos);

    private static ApplicationView ViewOf(GlobalSettings settings, params SiloClasses?[] silos) => new(
        settings, 7, [.. silos.Select(static (_, number) => new SiloRecord($"{number}", $"dc{number}", "", "", ""))],
        silos.Index().Where(static silo => silo.Item is not null)
            .ToDictionary(static silo => $"{silo.Index}", static silo => new SiloReport(7, 0, null) { Classes = silo.Item }));
}
