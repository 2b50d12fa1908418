using System.Globalization;
using MultiDc.Client;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.OrleansProviders.Deadlines.Core;

/// <summary>
/// A deadline has a key, which says whether it is current, and a mark, which sorts by time so that a scan finds it. Both have the grain's
/// tag. Every key has its mark, but a mark can outlive its key, so that a write needs no read. This is a stored format.
/// </summary>
internal sealed class DeadlineKeys(ApplicationKeys application)
{
    private const int TimeDigits = 15;

    public string Claim(GrainId grain) => application.Owner(grain);

    public string Key(GrainId grain, string name) => application.Deadline(grain, name);

    public string Key(StoredDeadline deadline) => Key(deadline.GrainId, deadline.Name);

    public string Mark(StoredDeadline deadline) => $"{MarksAt(deadline.At)}{ApplicationKeys.TagOf(deadline.GrainId)}/{deadline.Id:N}";

    public KeyInterval Marks(long from, long before) => KeyInterval.Between(MarksAt(from), MarksAt(before));

    /// <summary>The time in the key of a mark, which is known even if its value cannot be read. Null if another program wrote it.</summary>
    public long? TimeOf(KeyValueEntry mark)
    {
        var text = StoredValue.KeyOf(mark)[application.AllDue.Length..].Split('/')[0];
        return text.Length == TimeDigits && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var at) ? at : null;
    }

    private string MarksAt(long time) => string.Create(CultureInfo.InvariantCulture, $"{application.AllDue}{Math.Max(0, time):D15}/");
}
