using MultiDc.Client.Locks;
using MultiDc.Trials.Drills.Checks;
using MultiDc.Trials.Drills.Watching;

namespace MultiDc.Trials.Drills.Journey;

/// <summary>Waits for the end marks, and collects the notes.</summary>
internal sealed record JourneyNotesOrder : Order<JourneyNotes>;

/// <summary>What a process of the journey has seen beside its history.</summary>
internal sealed record JourneyNotes(ToldStream[] Streams, ToldWrite[] Writes, Checks.Holding[] Holdings);

/// <summary>The clients of one datacenter on the journey: readers, writers, watchers and lock holders.</summary>
internal sealed class JourneyPart : IDrillPart
{
    public const string Name = "journey";

    /// <summary>The number of shards of the keyspace.</summary>
    public const int Shards = 4;

    private const int BatchesUntilResumed = 50;

    private readonly LoadPart load;
    private readonly MultiDcLocks locks;
    private readonly WatcherPair watchers;
    private readonly ToldWriter writer;
    private readonly LockHolder holder;
    private readonly CancellationTokenSource working = new();
    private Task work = Task.CompletedTask;

    public JourneyPart(DrillSurroundings surroundings)
    {
        var watched = $"{surroundings.Prefix}-watched";
        load = new(surroundings);
        locks = new(surroundings.Client, TimeProvider.System, Random.Shared.NextDouble);
        var (datacenter, time) = (surroundings.Datacenter, TimeProvider.System);
        watchers = new(surroundings, watched, BatchesUntilResumed);
        writer = new(surroundings.Client, watched, datacenter, Shards, time);
        holder = new(locks, $"{surroundings.Prefix}/lock", datacenter, surroundings.StartedAt, time);
    }

    public async Task<Answer?> ObeyAsync(Order order, CancellationToken stop)
    {
        switch (order)
        {
            case WorkOrder:
                await watchers.StartAsync(stop);
                work = Task.WhenAll(
                    Task.Run(() => writer.RunAsync(load.Seed, working.Token), CancellationToken.None),
                    Task.Run(() => holder.RunAsync(load.Seed, working.Token), CancellationToken.None));
                return await load.ObeyAsync(order, stop);
            case RestOrder:
                await working.CancelAsync();
                await work;
                return await load.ObeyAsync(order, stop);
            case MarkEndOrder end:
                await watchers.MarkEndAsync(end.Shards, stop);
                return Answer.Done;
            case JourneyNotesOrder notes:
                var streams = await watchers.CollectAsync(Shards, TimeProvider.System, stop);
                return notes.Answer(new(streams, [.. writer.Writes], [.. holder.Holdings]));
            default:
                return await load.ObeyAsync(order, stop);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await working.CancelAsync();
        await watchers.DisposeAsync();
        await load.DisposeAsync();
        locks.Dispose();
        working.Dispose();
    }
}
