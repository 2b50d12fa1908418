namespace MultiDc.Backup.Scheduling;

/// <summary>Remembers the latest finding about each subject for a limited time. The caller synchronizes access.</summary>
internal sealed class RecentFindings(TimeSpan memory, TimeProvider time)
{
    private readonly SortedDictionary<string, (string Detail, long At)> findings = new(StringComparer.Ordinal);

    /// <summary>Returns true if the subject had no finding before.</summary>
    public bool Note(string subject, string detail)
    {
        ForgetOld();
        var isNew = !findings.ContainsKey(subject);
        findings[subject] = (detail, time.GetTimestamp());
        return isNew;
    }

    public (string Subject, string Detail)[] List()
    {
        ForgetOld();
        return [.. findings.Select(static one => (one.Key, one.Value.Detail))];
    }

    private void ForgetOld()
    {
        foreach (var old in findings.Where(one => time.GetElapsedTime(one.Value.At) > memory).ToArray())
        {
            findings.Remove(old.Key);
        }
    }
}
