using MultiDc.Server.Basics;

namespace MultiDc.Server.Pump;

/// <summary>Tells the traces of a replica's writes what happens to their entries. Only the pump's own turns use it.</summary>
internal sealed class WriteTraces(GroupMembers members)
{
    /// <summary>Beyond that, one that is answered ends without the followers that it still waits for, or else the oldest one.</summary>
    private const int MaxKept = 256;

    // Both are in the order of the log.
    private readonly List<Kept> open = [];
    private readonly List<Kept> answered = [];

    /// <summary>
    /// How many writes are told of each flush and each apply. The others are answered, and wait only for slow followers. While a follower
    /// is down, there are many of them.
    /// </summary>
    public int OpenCount => open.Count;

    public void Add(EntryId entry, WriteTrace? trace, GroupConfiguration group)
    {
        if (trace is null)
        {
            return;
        }

        trace.Propose();
        if (open.Count + answered.Count >= MaxKept)
        {
            SetAnsweredAside();
            if (open.Count + answered.Count >= MaxKept)
            {
                (answered.Count > 0 ? answered : open).RemoveAt(0);
            }
        }

        open.Add(new(entry, trace, group.Members.Length - 1));
    }

    // The pump calls the following methods all the time, mostly without any trace. So they allocate no closures.
    public void BeginFlush(IReadOnlyList<LogEntry> entries)
    {
        if (open.Count > 0 && entries.Count > 0)
        {
            foreach (var one in open)
            {
                if (one.Entry.Index >= entries[0].Index && one.Entry.Index <= entries[^1].Index)
                {
                    one.Trace.BeginFlush();
                }
            }
        }
    }

    public void EndFlush()
    {
        foreach (var one in open)
        {
            one.Trace.EndFlush();
        }
    }

    public void Hear(RaftMessage message)
    {
        if (message is AppendAccepted accepted)
        {
            Acknowledge(open, accepted);
            if (Acknowledge(answered, accepted))
            {
                answered.RemoveAll(static one => one.HasHeardAll);
            }
        }
    }

    public void BeginApply(IReadOnlyList<LogEntry> entries)
    {
        if (open.Count > 0)
        {
            SetAnsweredAside();
            foreach (var one in open)
            {
                if (one.Entry.Index <= entries[^1].Index)
                {
                    one.Trace.BeginApply();
                }
            }
        }
    }

    private void SetAnsweredAside()
    {
        foreach (var one in open)
        {
            if (one.Trace.IsAnswered && !one.HasHeardAll)
            {
                answered.Add(one);
            }
        }

        open.RemoveAll(static one => one.Trace.IsAnswered);
    }

    // Returns true if this is news for any of them. A follower that has a write has all earlier ones too, and they know it. So the search
    // begins with the newest write, and ends at the first one that knows.
    private bool Acknowledge(List<Kept> writes, AppendAccepted accepted)
    {
        var isNews = false;
        for (var i = writes.Count - 1; i >= 0; i--)
        {
            var (entry, trace, _) = writes[i];
            if (entry.Index <= accepted.Match && entry.Term <= accepted.Term)
            {
                if (!trace.Acknowledge(accepted.From, members.DatacenterOf(accepted.From)))
                {
                    break;
                }

                isNews = true;
            }
        }

        return isNews;
    }

    private readonly record struct Kept(EntryId Entry, WriteTrace Trace, int Followers)
    {
        public bool HasHeardAll => Trace.FollowersHeard >= Followers;
    }
}
