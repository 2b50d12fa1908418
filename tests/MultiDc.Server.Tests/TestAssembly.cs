using MultiDc.Server.Tests;

// Most tests with a cluster wait for elections and time-outs. More of them at once starve each other on a machine with two processors.
[assembly: CollectionBehavior(MaxParallelThreads = 2)]
[assembly: TestCollectionOrderer(TestOrder.Name, TestOrder.AssemblyName)]
