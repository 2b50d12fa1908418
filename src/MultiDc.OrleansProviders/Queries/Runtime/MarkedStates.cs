namespace MultiDc.OrleansProviders.Queries.Runtime;

/// <summary>A mark as a query has seen it.</summary>
/// <param name="Tag">The grain.</param>
/// <param name="Revision">Each write of the state that leaves no entry raises it.</param>
internal readonly record struct Mark(string Tag, ulong Revision);

/// <summary>
/// Reads the values of marked states once for all queries of a silo. While a mark keeps its revision, its state either has the value that
/// was read, or has an entry. Any thread may use it.
/// </summary>
internal sealed class MarkedStates(StateReader states)
{
    private readonly Lock gate = new();

    // Only the marks of the latest query, which bounds it.
    private Dictionary<Mark, SharedRead> known = [];

    /// <summary>Returns the states without their content.</summary>
    /// <exception cref="OrleansException">One of them cannot be indexed.</exception>
    public async Task<List<ReadState>> ReadAsync(IReadOnlyList<Mark> marks, CancellationToken cancellationToken)
    {
        var reads = Share(marks);
        await Task.WhenAll(reads.Values.Distinct().Select(static read => read.Results)).WaitAsync(cancellationToken).ConfigureAwait(false);
        List<ReadState> all = [];
        foreach (var mark in marks)
        {
            var read = (await reads[mark].Results.ConfigureAwait(false))[mark.Tag];
            if (read.Failure is not null)
            {
                // The cause may be gone, as when a restore has added the parts of a large state.
                read = await states.ReadAsync([mark.Tag], cancellationToken).SingleAsync(cancellationToken).ConfigureAwait(false);
            }

            all.Add(read.Failure is { } failure ? throw failure : read with { State = null });
        }

        return all;
    }

    private Dictionary<Mark, SharedRead> Share(IReadOnlyList<Mark> marks)
    {
        var own = new SharedRead(states);
        Dictionary<Mark, SharedRead> reads = [];
        lock (gate)
        {
            foreach (var mark in marks)
            {
                if (!known.TryGetValue(mark, out var read) || read.HasFailed)
                {
                    read = own;
                    own.Tags.Add(mark.Tag);
                }

                reads[mark] = read;
            }

            return known = reads;
        }
    }

    private sealed class SharedRead
    {
        private readonly Lazy<Task<Dictionary<string, ReadState>>> results;

        // Other queries may need the results, so the one that began the read cannot cancel it.
        public SharedRead(StateReader states) => results = new(() => states.ReadAsync([.. Tags], CancellationToken.None)
            .Select(static read => read with { State = null }).ToDictionaryAsync(static read => read.Tag).AsTask());

        public HashSet<string> Tags { get; } = [];

        public Task<Dictionary<string, ReadState>> Results => results.Value;

        public bool HasFailed => results is { IsValueCreated: true, Value: { IsCompleted: true, IsCompletedSuccessfully: false } };
    }
}
