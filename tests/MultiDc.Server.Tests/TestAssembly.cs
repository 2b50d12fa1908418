// A test with a cluster of its own mostly waits for elections and time-outs: it takes a quarter of a processor.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]
