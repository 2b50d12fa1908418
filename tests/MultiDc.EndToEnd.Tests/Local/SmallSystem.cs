namespace MultiDc.EndToEnd.Tests.Local;

/// <summary>One system for the tests that need no WAN: a silo in each of three datacenters.</summary>
public sealed class SmallSystem() : SharedSystem("--loopback", "--silos", "1", "--shards", "4");

/// <summary>The tests that share a <see cref="SmallSystem"/>, one after the other.</summary>
[CollectionDefinition(Name)]
public sealed class SmallSystemTests : ICollectionFixture<SmallSystem>
{
    public const string Name = "small system";
}
