namespace MultiDc.Comparison.Streams;

/// <summary>Warms the systems up, and then alternates between them. Each round reverses the order of the one before.</summary>
internal sealed class StreamRounds(TextWriter progress, TimeProvider time)
{
    public required IReadOnlyList<StreamWorkload> Workloads { get; init; }

    public int Producers { get; init; }

    public int Rounds { get; init; }

    public TimeSpan Duration { get; init; }

    public TimeSpan WarmUp { get; init; }

    public TimeSpan Timeout { get; init; }

    /// <summary>Includes the events of the warm-up.</summary>
    public int Missing { get; private set; }

    public async Task<List<StreamResult>> RunAsync(IReadOnlyList<StreamApplication> applications, CancellationToken cancellationToken)
    {
        var turns = applications
            .SelectMany(application => Workloads
                .Where(workload => workload.IsForPeers || !application.IsPeer)
                .Select(workload => CreateTurn(application, workload)))
            .ToList();
        await progress.WriteLineAsync(StreamTable.Header);
        if (WarmUp > TimeSpan.Zero)
        {
            // The peers need less time, because their servers are native programs and their five variants share most of their code.
            foreach (var application in applications)
            {
                var duration = application.IsPeer ? WarmUp / 5 : WarmUp;
                await RunTurnAsync(CreateTurn(application, StreamWorkload.ManyStreams), duration, "warm-up");
            }

            foreach (var turn in turns)
            {
                await RunTurnAsync(turn, Duration, "warm-up");
            }
        }

        var results = new List<StreamResult>();
        for (var round = 1; round <= Rounds; round++)
        {
            foreach (var turn in turns)
            {
                results.Add(await RunTurnAsync(turn, Duration, $"round {round}"));
            }

            turns.Reverse();
        }

        return results;

        async Task<StreamResult> RunTurnAsync(StreamTurn turn, TimeSpan duration, string label)
        {
            var result = await turn.RunAsync(duration, cancellationToken);
            Missing += result.Missing;
            await progress.WriteLineAsync($"{StreamTable.FormatRow([result])} {label}");
            return result;
        }
    }

    private StreamTurn CreateTurn(StreamApplication application, StreamWorkload workload) =>
        new(application, workload, Producers, Timeout, time);
}
