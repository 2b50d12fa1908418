namespace MultiDc.Storage;

/// <summary>
/// Decides whether it pays to read a replica's rows ahead, which involves other threads. It pays if rows are on disk. It does not pay for
/// new keys, which need the disk only when a filter errs. This is a hint, so threads may overwrite each other.
/// </summary>
internal sealed class CacheMisses(bool isCold)
{
    // A miss adds this to the score, and a hit takes one away.
    private const int HitsPerMiss = 16;
    private const int RareScore = 4 * HitsPerMiss;
    private const int ColdScore = RareScore + 1024;

    private int score = isCold ? ColdScore : 0;

    public bool AreFrequent => score > RareScore;

    public void NoteHit() => NoteHits(1);

    public void NoteHits(int count) => score = Math.Max(0, score - count);

    public void NoteMiss() => score = Math.Min(ColdScore, score + HitsPerMiss);

    public void NoteRowOnDisk() => score = ColdScore;
}
