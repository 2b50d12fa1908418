namespace MultiDc.Upgrade.Tests;

/// <summary>A silo misses more writes than a leader keeps in memory.</summary>
internal static class CatchUpSteps
{
    private static readonly byte[] Key = "missed"u8.ToArray();

    /// <summary>Writes 48 MB to one shard, and returns the last value.</summary>
    public static async Task<byte[]> WriteAsync(ThreeDatacenters system)
    {
        var client = await system.ClientAsync("dc2");
        var value = new byte[500_000];
        for (var i = 0; i < 96; i++)
        {
            value = System.Security.Cryptography.RandomNumberGenerator.GetBytes(value.Length);
            await Until.AppliedAsync(() => client.PutAsync("default", Key, value));
        }

        return value;
    }

    /// <summary>Stops a silo, writes, and starts it as that release. Returns true if it has caught up by a snapshot.</summary>
    public static async Task<bool> MissAsync(ThreeDatacenters system, string datacenter, Release release)
    {
        await system.StopAsync(datacenter);
        return await ReturnAsync(system, datacenter, release, await WriteAsync(system));
    }

    /// <summary>Waits until a datacenter's own replica has the value. One that is safe may not have applied it yet.</summary>
    public static async Task RequireValueAsync(ThreeDatacenters system, string datacenter, byte[] value)
    {
        var client = await system.ClientAsync(datacenter);
        await Until.SeenAsync(
            () => client.GetAsync("default", Key, ReadLevel.Local),
            read => read is ReadServed { Entry: { } entry } && entry.Value.Span.SequenceEqual(value));
    }

    /// <summary>Starts a silo, which must get the value. Returns true if it has needed a snapshot.</summary>
    public static async Task<bool> ReturnAsync(ThreeDatacenters system, string datacenter, Release release, byte[] value)
    {
        await system.StartAsync(datacenter, release);
        (await system.RunAsync(Release.Today, "dc2", "status", "--wait", "safe")).EnsureSuccess();
        await RequireValueAsync(system, datacenter, value);
        return system.LogOf(datacenter).Split('\n').Any(static line =>
            line.Contains("Replica default/", StringComparison.Ordinal) && line.Contains("installed a snapshot", StringComparison.Ordinal));
    }
}
