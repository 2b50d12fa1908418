using System.Runtime.CompilerServices;
using MultiDc.Testing.Cluster;

namespace MultiDc.Upgrade.Tests;

/// <summary>Waits for an answer. After a silo was replaced, the ring and the other datacenters may learn of that late.</summary>
internal static class Until
{
    /// <summary>Only for failing.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    public static Task<T> SeenAsync<T>(Func<Task<T>> ask, Func<T, bool> good, [CallerArgumentExpression(nameof(ask))] string what = "") =>
        Poll.UntilAsync(what, ask, good, static answer => $"{answer}", Limit);

    public static Task AppliedAsync(Func<Task<WriteResult>> write, [CallerArgumentExpression(nameof(write))] string what = "") =>
        SeenAsync(write, static result => result is Applied, what);
}
