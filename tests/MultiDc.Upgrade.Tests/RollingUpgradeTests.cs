namespace MultiDc.Upgrade.Tests;

/// <summary>Silos, stores and programs of the previous release beside today's, as real processes.</summary>
[Trait("Group", "compatibility")]
public sealed class RollingUpgradeTests
{
    [EarlierReleaseFact]
    public Task Silos_of_the_previous_release_are_replaced_under_load_and_one_goes_back() => RollingUpgrade.RunAsync();
}
