using System.Text.Json.Serialization;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Deadlines.Core;

/// <summary>The value of a deadline's key, and of its mark. This is a stored format, which MultiDc.Backup also reads.</summary>
/// <param name="Grain">See <see cref="ApplicationKeys.TextOf"/>.</param>
/// <param name="Name">Its name within the grain.</param>
/// <param name="At">When it is due, in Unix milliseconds.</param>
/// <param name="Id">Distinguishes it from all earlier and later deadlines with this name.</param>
internal sealed record StoredDeadline(string Grain, string Name, long At, Guid Id)
{
    private static readonly long LastTime = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    [JsonIgnore]
    public GrainId GrainId => ApplicationKeys.ParseGrain(Grain);

    /// <summary>Rounds the time up, so that the deadline is never early.</summary>
    public static StoredDeadline Of(GrainId grain, string name, DateTimeOffset time, Guid id)
    {
        var rounding = time.UtcTicks % TimeSpan.TicksPerMillisecond == 0 ? 0 : 1;
        return new(ApplicationKeys.TextOf(grain), name, Math.Clamp(time.ToUnixTimeMilliseconds() + rounding, 0, LastTime), id);
    }
}
