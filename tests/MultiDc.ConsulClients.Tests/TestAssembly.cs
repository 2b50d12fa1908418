[assembly: AssemblyTrait("Tier", "system")]

// These tests mostly wait for other programs.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
