namespace MultiDc.Registers.Tests;

/// <summary>What an operator does with keyspaces of registers.</summary>
internal static class Operations
{
    public static async Task<MultiDcKeyspace> CreateRegistersAsync(this MultiDcTestCluster cluster, string name)
    {
        await cluster.WaitAsync(
            $"{name} is created", () => cluster.Client.CreateKeyspaceAsync(KeyspaceDescriptor.OfRegisters(name)),
            static result => result is Applied, static result => $"{result}");
        await cluster.WaitForAcceptorsAsync(name, "running", "running", "running");
        return cluster.Client.Keyspace(name);
    }

    public static async Task<KeyspaceDescriptor> DescribeAsync(this MultiDcTestCluster cluster, string name) =>
        (await cluster.WaitAsync(
            $"the ring has {name}", async () => (await cluster.Client.GetRingAsync())?.Keyspaces.FirstOrDefault(one => one.Name == name),
            static found => found is not null, static _ => "it has not"))!;

    /// <summary>Waits until the present acceptors have these states, in the order of their datacenters.</summary>
    public static async Task WaitForAcceptorsAsync(this MultiDcTestCluster cluster, string name, params string[] states)
    {
        var acceptors = (await cluster.DescribeAsync(name)).Acceptors;
        await cluster.WaitForReplicasAsync($"the acceptors of {name} are {string.Join(", ", states)}", all => acceptors.Zip(states).All(
            at => all.Any(one => one.Replica.StartsWith($"{at.First.Group}/", StringComparison.Ordinal) && one.State == at.Second)));
    }

    public static IRebuildGrain RebuildsIn(this MultiDcTestCluster cluster, string datacenter) =>
        cluster.ClientIn(datacenter).Links!.TryGetLink(new(datacenter), out var link)
            && link.TryGetGrain<IRebuildGrain>(datacenter, out var grain) ? grain : throw new InvalidOperationException("no link");

    public static Task<RebuildReport> BeginRebuildAsync(this MultiDcTestCluster cluster, string name, string by, params string[] into) =>
        cluster.WaitAsync(
            $"a rebuild of {name} begins",
            () => cluster.RebuildsIn(by).BeginRebuildAsync(name, [.. into.Select(static one => new DatacenterId(one))]),
            static report => report.Failure is null, static report => $"{report}");

    public static Task<RebuildReport> WaitForEndAsync(this MultiDcTestCluster cluster, string name, RebuildReport begun) =>
        cluster.WaitAsync(
            $"the rebuild of {name} ends", () => cluster.RebuildsIn(begun.Datacenter.Value).GetRebuildAsync(name, begun.Generation),
            static report => report.Outcome is not null, static report => $"{report}");

    /// <summary>Rebuilds a keyspace while all datacenters raise a counter, and requires that no raise is lost or doubled.</summary>
    public static async Task<RebuildReport> RebuildWhileCountingAsync(this MultiDcTestCluster cluster, string name, params string[] into)
    {
        var (key, isRebuilt) = ($"counter-{Guid.NewGuid():N}", new TaskCompletionSource());
        var writers = Task.WhenAll(cluster.Options.Datacenters.Select(CountAsync));
        RebuildReport report;
        try
        {
            report = await cluster.WaitForEndAsync(name, await cluster.BeginRebuildAsync(name, "dc1", into));
        }
        finally
        {
            isRebuilt.SetResult();
        }

        Assert.Equal(new OperatorReply(null, true), report.Outcome);

        WriteResult[] results = [.. (await writers.WaitAsync(MultiDcTestCluster.Patience)).SelectMany(static own => own)];
        long[] numbers = [.. results.OfType<AppliedNumber>().Select(static applied => applied.Number)];
        Assert.Distinct(numbers);
        Assert.InRange(
            await cluster.Client.Keyspace(name).GetNumberAsync(key), numbers.Length,
            numbers.Length + results.Count(static result => result is Unknown));
        return report;

        // Each writer ends with a raise that the new acceptors have decided.
        async Task<List<WriteResult>> CountAsync(string datacenter)
        {
            var own = new List<WriteResult>();
            for (var isLast = false; !isLast || own[^1] is not Applied; await Task.Delay(20))
            {
                isLast = isRebuilt.Task.IsCompleted;
                own.Add(await cluster.ClientIn(datacenter).AddAsync(name, key, 1));
            }

            return own;
        }
    }
}
