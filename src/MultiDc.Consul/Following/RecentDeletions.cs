namespace MultiDc.Consul.Following;

/// <summary>The last deleted keys. A read cannot tell that a key was deleted since a client's index, so this does.</summary>
/// <param name="knownSince">The revision after which it is told of all deletions.</param>
internal sealed class RecentDeletions(ulong knownSince)
{
    private const int MaxKeys = 4096;

    private readonly LinkedList<(ulong Revision, string Key)> deleted = [];

    public void Add(string key, ulong revision)
    {
        deleted.AddLast((revision, key));
        if (deleted.Count > MaxKeys)
        {
            knownSince = deleted.First!.Value.Revision;
            deleted.RemoveFirst();
        }
    }

    /// <summary>True if a key of the topics was deleted after the revision, or if that is too long ago to know.</summary>
    public bool MayHave(Topic[] topics, ulong after)
    {
        for (var one = deleted.Last; after >= knownSince && one?.Value.Revision > after; one = one.Previous)
        {
            if (Array.Exists(topics, topic => topic.Covers(one.Value.Key)))
            {
                return true;
            }
        }

        return after < knownSince;
    }
}
