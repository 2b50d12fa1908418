using System.Text;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Simulation.Indexes;

/// <summary>Changes keys without regard for the index, as restores and other tools do. It does not repeat a write that fails.</summary>
internal sealed class IndexOperator(IndexWorld world, ClientProcess process)
{
    private SortedDictionary<string, ReadOnlyMemory<byte>> backup = [];

    private RunRandom Random => world.Random;

    public async Task RunAsync()
    {
        while (!world.IsEnding)
        {
            await ActAsync(Random.Pick(world.Grains));
            await process.PauseAsync(world.Application.MeanOperatorPause);
        }
    }

    public async Task MakeUpheavalsAsync()
    {
        foreach (var upheaval in world.Application.Upheavals)
        {
            await world.DelayAsync(Random.BetweenMilliseconds(0, 3_000));
            world.Note($"{upheaval}");
            if (upheaval == Upheaval.Split)
            {
                await SplitAsync();
                continue;
            }

            var saved = world.Ledger.ReadAll();
            world.Replace();
            await world.DelayAsync(TimeSpan.FromSeconds(1));
            await RestoreAsync(saved.Select(static one => Do.PutBytes(one.Key, one.Value)));
        }
    }

    /// <summary>Replaces the states that may be unreadable, so that the index can become exact.</summary>
    public Task MendStatesAsync() => Task.WhenAll(
        from grain in world.Grains
        where grain.Current.IsUnreadable || (grain.Current.Order is { } order && world.Ledger.LargeStates.ContainsValue(order))
        select WriteAsync(PutState(grain)));

    // Deleting index keys again and again makes builds run while the shards are switched.
    private async Task SplitAsync()
    {
        var splitting = new Splitter(world).SplitAsync();
        var keepsResetting = Random.OneIn(3);
        while (keepsResetting && !splitting.IsCompleted)
        {
            await DeleteIndexKeysAsync();
            await world.DelayAsync(Random.BetweenMilliseconds(0, 300));
        }

        await splitting;
    }

    private Task ActAsync(StoredGrain grain)
    {
        var life = Random.BetweenMilliseconds(1_000, 2_000);
        return Random.Next(16) switch
        {
            0 or 1 or 2 => TakeBackupAsync(),
            3 => RestoreInPlaceAsync(),
            4 => UndoDeletesAsync(),
            5 => WriteAsync("StateDeleted", Do.Delete(grain.StateKey)),
            6 or 7 => DeleteIndexKeysAsync(),
            8 when Random.OneIn(3) => DropIndexAsync(),
            9 => WriteAsync("ExpiringStatePut", Do.PutBytes(grain.StateKey, StoredValue.Of(world.NewOrder().Serialize()), life)),
            10 when Random.Pick(world.Application.Editions).EntryKey(grain) is { } entry && Random.OneIn(3) =>
                WriteAsync("ExpiringEntryPut", Do.PutBytes(entry, StoredValue.Of([]), life)),
            11 or 12 when world.Application.HasTransactions => TransactAsync(),
            13 when world.Application.HasUnreadableStates => DamageAsync(grain),
            _ when world.Application.HasLargeStates => PutLargeStateAsync(grain),
            _ => WriteAsync("StatePut", PutState(grain)),
        };
    }

    private WriteOperation PutState(StoredGrain grain) => Do.PutBytes(grain.StateKey, StoredValue.Of(world.NewOrder().Serialize()));

    private Task TakeBackupAsync()
    {
        backup = world.Ledger.ReadAll();
        return Task.CompletedTask;
    }

    private Task RestoreInPlaceAsync()
    {
        world.Note("RestoreInPlace");
        var present = world.Ledger.ReadAll();
        return RestoreAsync([
            .. backup.Where(one => !present.TryGetValue(one.Key, out var value) || !value.Span.SequenceEqual(one.Value.Span))
                .Select(static one => Do.PutBytes(one.Key, one.Value)),
            .. present.Keys.Where(key => backup.Count > 0 && !backup.ContainsKey(key)).Select(static key => Do.Delete(key))]);
    }

    private Task UndoDeletesAsync()
    {
        world.Note("DeletesUndone");
        return RestoreAsync(
            from one in backup
            where one.Key.StartsWith(StoredGrain.StatesPrefix, StringComparison.Ordinal)
            select BatchOperation.Of([When.Absent(one.Key)], [Do.PutBytes(one.Key, one.Value)]));
    }

    // A large state is unreadable until its parts have been restored too.
    private Task RestoreAsync(IEnumerable<WriteOperation> writes)
    {
        world.MayHaveUnreadableStates |= world.Application.HasLargeStates;
        return WriteInAnyOrderAsync(writes);
    }

    private Task DeleteIndexKeysAsync()
    {
        world.Note("IndexKeysDeleted");
        return WriteInAnyOrderAsync(ListKeys(Edition.AllPrefix).Where(_ => Random.OneIn(3)).Select(static key => Do.Delete(key)));
    }

    private async Task DropIndexAsync()
    {
        world.Note("IndexDropped");
        var keyspace = world.Keyspace;
        var index = Random.Pick(world.Application.Editions).Index;
        await WriteInAnyOrderAsync(
            from shard in Enumerable.Range(0, keyspace.ShardCount)
            let key = KeyspaceShards.FindKeyIn(keyspace, shard, index.Keys.Progress)
            select new TrackOperation(Encoding.UTF8.GetBytes(key), TrackerStep.Remove, index.Tracked));
        await WriteInAnyOrderAsync(ListKeys(index.Keys.Prefix).Select(static key => Do.Delete(key)));
    }

    private IEnumerable<string> ListKeys(string prefix) =>
        world.Ledger.ReadAll().Keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal));

    // A shard with a tracker must reject a transaction that writes a state. The notes only hold up the scans of states.
    private async Task TransactAsync()
    {
        var writesStates = Random.OneIn(2);
        var grains = world.Grains.Where(_ => Random.OneIn(2)).Append(world.Grains[0]).Distinct();
        var steps = grains.Select(grain => writesStates ? PutState(grain) : Do.PutBytes(grain.NotesKey, StoredValue.Of([])));
        var result = await WriteAsync(BatchOperation.Of([], steps));
        world.Note(result is Rejected { Reason: RejectionReason.InvalidArgument } ? "TransactionRefused" : "Transaction");
    }

    private Task DamageAsync(StoredGrain grain)
    {
        world.MayHaveUnreadableStates = true;
        return WriteAsync("StateDamaged", Do.PutBytes(grain.StateKey, "damaged"u8.ToArray()));
    }

    // It has the stored form of a large state, but only one small part, which keeps the run cheap.
    private Task PutLargeStateAsync(StoredGrain grain)
    {
        var order = world.NewOrder();
        var content = order.Serialize();
        var large = LargeState.Of(content) with { Id = new(order.Id, 0, 0, new byte[8]) };
        world.Ledger.LargeStates[Encoding.UTF8.GetString(large.ToValue())] = order;
        var part = Do.PutBytes(large.Parts(grain.StateKey).Single().Key, content);
        return WriteAsync("LargeStatePut", BatchOperation.Of([], [part, Do.PutBytes(grain.StateKey, large.ToValue())]));
    }

    private Task WriteInAnyOrderAsync(IEnumerable<WriteOperation> writes)
    {
        var spread = Random.PickOf(20, 600);
        return Task.WhenAll(writes.Select(async write =>
        {
            await world.DelayAsync(Random.BetweenMilliseconds(0, spread));
            await WriteAsync(write);
        }));
    }

    private async Task WriteAsync(string kind, WriteOperation write)
    {
        if (await WriteAsync(write) is Applied)
        {
            world.Note(kind);
        }
    }

    private Task<WriteResult> WriteAsync(WriteOperation write) => process.Client.WriteAsync(IndexWorld.KeyspaceName, write);
}
