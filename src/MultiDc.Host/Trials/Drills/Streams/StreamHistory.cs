namespace MultiDc.Trials.Drills.Streams;

/// <summary>Identifies an event. Each process numbers its events of a stream from 1.</summary>
internal readonly record struct DrillEvent(string Stream, string Producer, int Number)
{
    /// <summary>True if its stream was left with an undelivered event before the kill.</summary>
    public bool IsWaiting => Stream.StartsWith("waiting-", StringComparison.Ordinal);

    public override string ToString() => $"event {Number} of {Producer} in stream {Stream}";
}

/// <summary>What the processes of the streams drill have logged. Times are timestamps of this machine.</summary>
internal sealed class StreamHistory
{
    private readonly Dictionary<(string Stream, int Link), DrillEvent[]> counted = [];

    /// <param name="files">The text of each event file. A last line without its end is incomplete, and does not count.</param>
    public StreamHistory(IEnumerable<string> files)
    {
        var lines = files.SelectMany(static text => text.Split('\n').SkipLast(1))
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        foreach (var words in lines.OrderBy(static words => long.Parse(words[0])))
        {
            Add(long.Parse(words[0]), words[1], words[2], words[3..]);
        }
    }

    public Dictionary<DrillEvent, long> Sent { get; } = [];

    public HashSet<DrillEvent> Acknowledged { get; } = [];

    public HashSet<DrillEvent> Rejected { get; } = [];

    /// <summary>When each event first reached the plain consumer, in that order.</summary>
    public OrderedDictionary<DrillEvent, long> Arrivals { get; } = [];

    public int RepeatedArrivals { get; private set; }

    /// <summary>What consumers were told through <c>OnErrorAsync</c>.</summary>
    public List<string> Errors { get; } = [];

    /// <summary>The streams that feed a chain of grains.</summary>
    public IEnumerable<string> ChainedStreams => Sent.Keys.Where(static one => !one.IsWaiting).Select(static one => one.Stream).Distinct();

    /// <summary>What the grains at one position of the chains had stored when they were last read, in the order of counting.</summary>
    public IEnumerable<DrillEvent> CountedBy(int link) => counted.Where(one => one.Key.Link == link).SelectMany(static one => one.Value);

    private static IEnumerable<DrillEvent> Expand(string stream, string[] range) =>
        Enumerable.Range(int.Parse(range[1]), int.Parse(range[2]) - int.Parse(range[1]) + 1)
            .Select(number => new DrillEvent(stream, range[0], number));

    private void Add(long time, string kind, string stream, string[] detail)
    {
        switch (kind)
        {
            case "sent":
                Sent.Add(Event(), time);
                break;
            case "acknowledged":
                Acknowledged.Add(Event());
                break;
            case "rejected":
                Rejected.Add(Event());
                break;
            case "unknown":
                // The same as no outcome, which is what a killed producer leaves.
                break;
            case "arrived":
                RepeatedArrivals += Arrivals.TryAdd(Event(), time) ? 0 : 1;
                break;
            case "counted":
                counted[(stream, int.Parse(detail[0]))] = [.. detail.Skip(1).SelectMany(range => Expand(stream, range.Split(':')))];
                break;
            case "error":
                Errors.Add(string.Join(' ', detail));
                break;
            default:
                throw new DrillFailedException($"the application has logged a line of the unknown kind '{kind}'");
        }

        DrillEvent Event() => new(stream, detail[0], int.Parse(detail[1]));
    }
}
