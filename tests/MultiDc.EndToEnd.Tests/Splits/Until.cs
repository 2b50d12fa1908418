using MultiDc.Testing.Cluster;

namespace MultiDc.EndToEnd.Tests.Splits;

/// <summary>Waits long enough for six processes on a busy machine.</summary>
internal static class Until
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(15);

    public static Task<T> SeenAsync<T>(string what, Func<Task<T>> look, Func<T, bool> isGood) =>
        Poll.UntilAsync(what, look, isGood, static seen => $"{seen}", Limit);
}
