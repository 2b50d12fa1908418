using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;

namespace MultiDc.AspNetCore.Tests.Support;

internal static class Eventually
{
    /// <summary>Only a failure takes this long.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Looks until the condition holds. With a clock, each look is a second later.</summary>
    public static Task HoldsAsync(
        Func<bool> condition, FakeTimeProvider? clock = null, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        HoldsAsync(() => Task.FromResult(condition()), clock, what);

    public static async Task HoldsAsync(
        Func<Task<bool>> condition, FakeTimeProvider? clock = null, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        var startedAt = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            Assert.True(Stopwatch.GetElapsedTime(startedAt) < Patience, $"never seen: {what}");
            clock?.Advance(TimeSpan.FromSeconds(1));
            await Task.Delay(10);
        }
    }
}
