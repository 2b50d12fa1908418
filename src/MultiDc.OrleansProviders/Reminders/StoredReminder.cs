using System.Text.Json.Serialization;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>A reminder as it is stored. It names its grain, because a key may have only a hash of a long id.</summary>
internal sealed record StoredReminder(byte[] GrainType, byte[] GrainKey, string Name, DateTime StartAt, TimeSpan Period)
{
    public static StoredReminder Of(ReminderEntry entry) => new(
        entry.GrainId.Type.AsSpan().ToArray(), entry.GrainId.Key.AsSpan().ToArray(), entry.ReminderName, StoredValue.Utc(entry.StartAt),
        entry.Period);

    public static ReminderEntry Read(KeyValueEntry entry)
    {
        var stored = StoredValue.JsonOf<StoredReminder>(entry);
        return new()
        {
            GrainId = GrainId.Create(new GrainType(stored.GrainType), new IdSpan(stored.GrainKey)),
            ReminderName = stored.Name,
            StartAt = stored.StartAt,
            Period = stored.Period,
            ETag = entry.ModifyRevision.ToString(),
        };
    }
}

/// <summary>Who fired a reminder last. It has a key of its own, because a tick must not change the reminder's ETag.</summary>
/// <param name="Due">The due time that was claimed. Null before the first tick.</param>
/// <param name="Silo">The silo that claimed it, or that registered the reminder. Null if no cluster goes first.</param>
/// <param name="Cluster">That silo's <c>ClusterId</c>.</param>
internal sealed record LastTick(DateTime? Due, SiloAddress? Silo, string? Cluster = null)
{
    /// <summary>The due time of this tick if it has failed, or else of the same cluster's previous tick if that one has.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTime? Failed { get; init; }

    /// <summary>A silo whose cluster lets the others go first at the next tick.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public SiloAddress? Yielding { get; init; }

    /// <summary>For a reminder that was copied or restored: ticks before this time may have run without a claim.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTime? Since { get; init; }
}
