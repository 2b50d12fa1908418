using System.Collections.Immutable;
using MultiDc.Server.Basics;

namespace MultiDc.Server.Control.Balancing;

/// <summary>
/// Tells the silos of a datacenter what each of them must know of the <see cref="BalanceSettings"/>: how fast it may send copies, and which
/// silos are drained.
/// </summary>
/// <param name="setRefillRate">Tells silos the first. True if all have confirmed it.</param>
/// <param name="setLeaving">Tells silos the second. True if all have confirmed it.</param>
internal sealed class SettingsBroadcast(
    Func<IReadOnlyList<SiloPlace>, long?, Task<bool>> setRefillRate,
    Func<IReadOnlyList<SiloPlace>, ImmutableArray<string>, Task<bool>> setLeaving)
{
    private BalanceSettings? last;
    private object? confirmed;

    /// <summary>Tells the silos, unless all have confirmed these settings since the last one joined or restarted.</summary>
    /// <param name="view">Changes whenever a silo joins or restarts.</param>
    /// <param name="silos">The silos.</param>
    /// <param name="settings">The settings.</param>
    public async Task TellAsync(long view, IReadOnlyList<SiloPlace> silos, BalanceSettings settings)
    {
        last = settings;
        var now = (view, settings.BytesPerSecond, string.Join(',', settings.Leaving));
        if (now.Equals(confirmed))
        {
            return;
        }

        // A silo that does not confirm the one may still need the other.
        var answers = await Task.WhenAll(setRefillRate(silos, settings.BytesPerSecond), setLeaving(silos, settings.Leaving));
        if (answers.All(static isConfirmed => isConfirmed))
        {
            confirmed = now;
        }
    }

    /// <summary>The same with the last settings, if there are any: the present ones cannot be read.</summary>
    public Task RepeatAsync(long view, IReadOnlyList<SiloPlace> silos) =>
        last is { } settings ? TellAsync(view, silos, settings) : Task.CompletedTask;
}
