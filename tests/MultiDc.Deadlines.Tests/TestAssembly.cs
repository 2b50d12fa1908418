// Tests with silos wait for timers. More of them at once starve each other on a machine with two processors.
[assembly: CollectionBehavior(MaxParallelThreads = 2)]
