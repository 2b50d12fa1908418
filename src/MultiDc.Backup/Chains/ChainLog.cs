using System.Buffers;
using System.Threading.Channels;
using MultiDc.Client;

namespace MultiDc.Backup.Chains;

/// <summary>Gathers what a chain gets, cuts it into segments, and uploads these in order.</summary>
internal sealed class ChainLog(ChainWork work, ChainName name, ChainHead? head, WatchToken start, ChainLeases leases) : IDisposable
{
    private const int FullBytes = 4 * 1024 * 1024;

    // If all chains together have more, each cuts its segment early.
    private const int MaxOpenBytes = 16 * 1024 * 1024;
    private const int EarlyBytes = 64 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(50);

    private readonly Lock gate = new();
    private readonly SemaphoreSlim cutting = new(1);

    // The spool bounds it.
    private readonly Channel<Upload> uploads = Channel.CreateUnbounded<Upload>();

    private ArrayBufferWriter<byte> changes = new();
    private List<ChainPart> parts = [];
    private WatchToken from = start;
    private SegmentLink? previous = head?.Link;
    private int nextNumber = head?.Number + 1 ?? 0;
    private int storedSegments = head?.Number + 1 ?? 0;

    /// <summary>It has got all changes up to here.</summary>
    public WatchToken Position { get; private set; } = start;

    public ScanPosition Scan { get; private set; } = head?.Last.Scan ?? new(false);

    public int StoredSegments => Volatile.Read(ref storedSegments);

    public bool IsAllStored => StoredSegments == Volatile.Read(ref nextNumber);

    public bool HasNews => OpenBytes > 0 || parts.Count > 0;

    private int OpenBytes => changes.WrittenCount;

    /// <summary>Must see each entry of the scan and of the watch.</summary>
    public void Note(in BackupEntry entry) => leases.Note(entry);

    /// <summary>Adds a revision, and cuts a segment whenever one is full.</summary>
    public async Task AddAsync(WatchBatch batch, CancellationToken cancellationToken)
    {
        // A revision can be larger than an object, so it can span segments. Position moves only after its last change: until then no
        // point contains the revision, and a successor reads all of it again.
        foreach (var change in KeyspaceReader.ChangesOf(batch))
        {
            if (Add(change))
            {
                await CutAsync(null, cancellationToken).ConfigureAwait(false);
            }
        }

        if (EndRevision(batch.Token))
        {
            await CutAsync(null, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the watch has passed these revisions.</summary>
    /// <exception cref="BackupException">That takes too long.</exception>
    public async Task ReachAsync(WatchToken goal, CancellationToken cancellationToken)
    {
        var begunAt = work.Time.GetTimestamp();
        while (!ExactCut.Reaches(Position, goal))
        {
            if (work.Time.GetElapsedTime(begunAt) >= Patience)
            {
                throw BackupProblem.Of(name.Keyspace, RejectionReason.Unavailable, "its changes do not arrive");
            }

            await Task.Delay(LookPause, work.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Adds the next part, which the bucket has confirmed. Null: the scan has ended.</summary>
    public void Add(ChainPart? part)
    {
        lock (gate)
        {
            parts.AddRange(part is null ? [] : [part]);
            Scan = new(part is null, part?.Part.Last, Scan.Parts + (part is null ? 0 : 1));
        }
    }

    /// <summary>Ends a segment. It waits only if the spool is full.</summary>
    public async Task CutAsync(ChainPoint? point, CancellationToken cancellationToken)
    {
        await cutting.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            var content = Take(point).Encode();
            var at = point?.To ?? work.Time.GetUtcNow();
            var own = $"{new SegmentName(nextNumber++, at, work.Bucket.NewUnique(), point is not null)}";
            previous = new(own, Segment.HashOf(content));
            var stored = work.Bucket.Codec.Seal(name.Log + own, content);
            await work.RepeatAsync(() => QueueAsync(new(name.Log + own, work.Spool.Add(stored), point?.From)), cancellationToken)
                .ConfigureAwait(false);
        }
        catch
        {
            // No segment may follow one that is lost.
            Close();
            throw;
        }
        finally
        {
            cutting.Release();
        }
    }

    /// <summary>Runs until the log is closed, and all is stored.</summary>
    public async Task UploadAsync(Action<DateTimeOffset> onPoint, CancellationToken cancellationToken)
    {
        while (await uploads.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false) && uploads.Reader.TryPeek(out var next))
        {
            await work.RepeatAsync(() => work.Bucket.PutAsync(next.Name, work.Spool.Read(next.Item), cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            work.Spool.Remove((await uploads.Reader.ReadAsync(CancellationToken.None).ConfigureAwait(false)).Item);
            Interlocked.Increment(ref storedSegments);
            if (next.PointFrom is { } time)
            {
                onPoint(time);
            }
        }
    }

    public void Close() => uploads.Writer.TryComplete();

    public void Dispose()
    {
        work.AddOpenBytes(-OpenBytes);
        cutting.Dispose();
        while (uploads.Reader.TryRead(out var left))
        {
            work.Spool.Remove(left.Item);
        }
    }

    // Returns true if the segment must be cut within the revision.
    private bool Add(BackupEntry change)
    {
        lock (gate)
        {
            EntryCodec.Write(changes, change);
            Note(change);
            work.AddOpenBytes(EntryCodec.LengthOf(change));
            return OpenBytes >= 2 * FullBytes;
        }
    }

    // Returns true if it is time to cut.
    private bool EndRevision(WatchToken position)
    {
        lock (gate)
        {
            Position = position;
            return OpenBytes >= (work.AddOpenBytes(0) > MaxOpenBytes ? EarlyBytes : FullBytes);
        }
    }

    private Task QueueAsync(Upload upload)
    {
        if (!uploads.Writer.TryWrite(upload))
        {
            work.Spool.Remove(upload.Item);
        }

        return Task.CompletedTask;
    }

    private Segment Take(ChainPoint? point)
    {
        lock (gate)
        {
            var segment = new Segment(from, Position, parts, Scan, leases.Take(), previous, Point: point)
            {
                Changes = changes.WrittenMemory,
            };
            work.AddOpenBytes(-OpenBytes);
            (from, changes, parts) = (Position, new(), []);
            return segment;
        }
    }

    private sealed record Upload(string Name, Spool.Item Item, DateTimeOffset? PointFrom);
}
