namespace MultiDc.OrleansProviders.Deadlines.Core;

/// <summary>A deadline for which a silo keeps a timer.</summary>
/// <param name="Deadline">The deadline.</param>
/// <param name="MarkRevision">The revision of the mark that a scan has found. Zero if this silo has written the deadline itself.</param>
/// <param name="RunAt">When the next attempt is due.</param>
internal sealed record Appointment(StoredDeadline Deadline, ulong MarkRevision, long RunAt);

/// <summary>Decides which deadlines a silo tries next. It may forget any of them, because their marks are stored. Pure.</summary>
/// <param name="capacity">How many deadlines may wait or run.</param>
/// <param name="slots">How many attempts may begin before one frees its slot.</param>
internal sealed class Agenda(int capacity, int slots)
{
    private static readonly Comparer<Appointment> ByTime = Comparer<Appointment>.Create(static (left, right) =>
        left.RunAt == right.RunAt ? left.Deadline.Id.CompareTo(right.Deadline.Id) : left.RunAt.CompareTo(right.RunAt));

    private readonly Dictionary<Guid, Appointment> all = [];
    private readonly SortedSet<Appointment> waiting = new(ByTime);
    private int busySlots;

    public int Count => all.Count;

    /// <summary>When <see cref="TakeDue"/> will return something. Null if that depends on another change.</summary>
    public long? NextAt => busySlots < slots ? waiting.Min?.RunAt : null;

    /// <summary>False if it is full. A deadline that it already has keeps its time.</summary>
    public bool TryAdd(StoredDeadline deadline, ulong markRevision)
    {
        if (all.ContainsKey(deadline.Id))
        {
            return true;
        }

        if (all.Count >= capacity)
        {
            return false;
        }

        Add(new(deadline, markRevision, deadline.At));
        return true;
    }

    /// <summary>Does nothing while an attempt runs.</summary>
    public void Remove(StoredDeadline deadline)
    {
        if (all.TryGetValue(deadline.Id, out var appointment) && waiting.Remove(appointment))
        {
            all.Remove(deadline.Id);
        }
    }

    /// <summary>Each of these takes a slot. Call <see cref="FreeSlot"/> and <see cref="End"/> for it.</summary>
    public List<Appointment> TakeDue(long now)
    {
        List<Appointment> due = [];
        while (NextAt <= now)
        {
            due.Add(waiting.Min!);
            waiting.Remove(due[^1]);
            busySlots++;
        }

        return due;
    }

    public void FreeSlot() => busySlots--;

    /// <summary>Retries never take more than half of the capacity, so that they cannot keep other deadlines out.</summary>
    public void End(Appointment appointment, AttemptResult result, long now)
    {
        all.Remove(appointment.Deadline.Id);
        if (all.Count < capacity / 2 && DeadlineRules.FindRetryTime(result, appointment.Deadline.At, now) is { } retryAt)
        {
            Add(appointment with { RunAt = retryAt });
        }
    }

    private void Add(Appointment appointment)
    {
        all.Add(appointment.Deadline.Id, appointment);
        waiting.Add(appointment);
    }
}
