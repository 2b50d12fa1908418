using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>A counter with one writer. An acknowledged increment counts once, an unknown one at most once and at any time.</summary>
internal sealed class CheckedCounter(SoakClient soak, string key)
{
    private long least;
    private long most;

    public string Key => key;

    /// <summary>Notes the result of an increment, and reads the counter. Returns its value if both got through.</summary>
    public async Task<long?> CheckAsync(WriteResult increment)
    {
        least += increment is Applied ? 1 : 0;
        most += increment is Rejected ? 0 : 1;
        var value = await soak.ReadAsync(key);
        if (value < least || value > most)
        {
            throw new ViolationException($"'{key}' is {value}, but its increments make {least} to {most}. The last was {increment}");
        }

        least = value ?? least;
        return increment is Applied ? value : null;
    }
}
