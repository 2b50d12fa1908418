using MultiDc.Testing.Cluster;

namespace MultiDc.Consul.Tests.Support;

internal static class Wait
{
    /// <summary>Only a failure takes this long.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    public static Task<T> UntilAsync<T>(string what, Func<Task<T>> look, Func<T, bool> good) =>
        Poll.UntilAsync(what, look, good, static seen => $"{seen}", Patience);

    public static Task UntilAsync(string what, Func<bool> holds) => UntilAsync(what, () => Task.FromResult(holds()), static seen => seen);
}
