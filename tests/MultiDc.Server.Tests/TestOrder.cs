using MultiDc.Server.Tests.Cluster;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace MultiDc.Server.Tests;

/// <summary>An order that saves time. No test may depend on it.</summary>
public sealed class TestOrder : ITestCollectionOrderer, ITestCaseOrderer
{
    public const string Name = "MultiDc.Server.Tests.TestOrder";
    public const string AssemblyName = "MultiDc.Server.Tests";

    private static readonly string[] Longest =
    [
        nameof(WipedStoreTests), nameof(RolledBackStoreTests), nameof(MovedReplicaTests), nameof(DropKeyspaceTests),
        nameof(SeveralReplicasTests), nameof(DamagedRingTests), nameof(WitnessTests), nameof(SiloLossTests), nameof(Tls.ChangeOverTests),
        nameof(OldConfigurationTests), Access.AccessTests.Name, ClusterTests.Name,
    ];

    /// <summary>The longest classes begin, so that none of them runs alone at the end.</summary>
    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(static collection => Longest.TakeWhile(name => name != collection.DisplayName.Split('.')[^1]).Count());

    /// <summary>The order of the file, for classes that borrow a cluster.</summary>
    public IEnumerable<TTestCase> OrderTestCases<TTestCase>(IEnumerable<TTestCase> testCases)
        where TTestCase : ITestCase => testCases.OrderBy(static test => test.TestMethod.Method.ToRuntimeMethod().MetadataToken);
}
