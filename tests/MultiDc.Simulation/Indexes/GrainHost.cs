using Microsoft.Extensions.Logging.Abstractions;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Runtime;

namespace MultiDc.Simulation.Indexes;

/// <summary>
/// The activations of one process. It imitates how <see cref="MultiDcGrainStorage"/> uses the product's <see cref="StateStore"/> and
/// <see cref="IndexWriter"/>. Other processes may activate the same grains.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="process">The process.</param>
/// <param name="edition">Null in the application version without the index.</param>
internal sealed class GrainHost(IndexWorld world, ClientProcess process, Edition? edition)
{
    private readonly Dictionary<StoredGrain, Activation> activations = [];
    private readonly StateStore store = CreateStore(process);

    /// <summary>Handles one call at a time until the run ends.</summary>
    public async Task RunAsync(StoredGrain[] usual)
    {
        while (!world.IsEnding)
        {
            var grain = world.Random.Pick(world.Random.OneIn(5) ? world.Grains : usual);
            if (!await world.TryAsync("Write", () => CallAsync(grain)) && world.Random.OneIn(2))
            {
                activations.Remove(grain);
            }

            await process.PauseAsync(world.Application.MeanWritePause);
        }
    }

    private static StateStore CreateStore(ClientProcess process)
    {
        var connection = process.Connect(default);
        return new(connection, new(connection, NullLogger.Instance), process.KnownStates);
    }

    private IndexWriter? NewWriter(StoredGrain grain) => edition is null ? null : new([edition.Index], [edition.Index.Tracked], grain.Tag);

    private async Task CallAsync(StoredGrain grain)
    {
        if (!activations.TryGetValue(grain, out var activation) || world.Random.OneIn(10))
        {
            activations[grain] = activation = await ActivateAsync(grain);
        }
        else if (edition is not null && world.Random.OneIn(10))
        {
            // A migration keeps the state and its ETag, but not what the writer knew.
            world.Note("ActivationMigrated");
            activation.Writer = NewWriter(grain);
        }

        activation.State.Id = world.NextId();
        if (world.Random.OneIn(2))
        {
            activation.State.Customer = world.Random.Pick(world.Application.Customers);
        }

        var clears = world.Random.OneIn(12);
        var change = new StateChange(grain.StateKey, activation.ETag, clears ? default : activation.State.Serialize()) { Clears = clears };
        var writing = activation.Writer is { } writer ? writer.WriteAsync(change, WriteAsync) : WriteAsync(change);
        if (world.Random.OneIn(6))
        {
            // A reentrant grain changes its state while the write is under way.
            activation.State.Customer = world.Random.Pick(world.Application.Customers);
        }

        try
        {
            activation.ETag = await writing;
            world.Note(edition is null ? "WrittenWithoutIndex" : $"WrittenBy{edition}");
        }
        catch (Orleans.Storage.InconsistentStateException)
        {
            world.Note("WriteConflict");
            activations.Remove(grain);
        }
    }

    private async Task<StateETag> WriteAsync(StateChange change) =>
        await store.ChangeAsync(change, default) ?? throw new Orleans.Storage.InconsistentStateException();

    private async Task<Activation> ActivateAsync(StoredGrain grain)
    {
        var stored = await store.ReadAsync(grain.StateKey, default);
        var state = stored is null ? null : (edition?.Parse ?? Order.Parse)(stored.Content);
        var activation = new Activation(state ?? new()) { ETag = stored?.ETag ?? default, Writer = NewWriter(grain) };
        activation.Writer?.OnRead(activation.ETag, state);
        return activation;
    }

    private sealed class Activation(Order state)
    {
        public Order State => state;

        public StateETag ETag { get; set; }

        public IndexWriter? Writer { get; set; }
    }
}
