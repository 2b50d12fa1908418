[assembly: AssemblyTrait("Tier", "system")]
[assembly: AssemblyTrait("Group", "integrations")]

// These tests mostly wait for other programs. All classes begin at once, or the longest, that of Patroni, could come last.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
