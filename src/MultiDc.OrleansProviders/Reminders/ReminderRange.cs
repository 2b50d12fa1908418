using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Reminders;

/// <summary>A range of grain hashes. As in Orleans, it excludes its beginning, includes its end, and may wrap around.</summary>
internal readonly record struct ReminderRange(uint Begin, uint End)
{
    public KeyInterval[] IntervalsIn(ApplicationKeys keys)
    {
        if (Begin < End)
        {
            return [Hashes(Begin + 1, End)];
        }

        return Begin == uint.MaxValue ? [Hashes(0, End)] : [Hashes(Begin + 1, uint.MaxValue), Hashes(0, End)];

        // A slash follows the hash in each key, and the digit 0 is the next character after the slash.
        KeyInterval Hashes(uint first, uint last) => KeyInterval.Between(keys.RemindersAt(first), $"{keys.RemindersAt(last)}0");
    }
}
