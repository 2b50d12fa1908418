using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Grains;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using MultiDc.OrleansProviders.OrleansInternals;
using MultiDc.OrleansProviders.Queries;
using MultiDc.OrleansProviders.Queries.Runtime;
using MultiDc.OrleansProviders.Shared;
using Orleans.Serialization.Serializers;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage;

/// <summary>Orleans' grain storage. Every write is conditional on the revision that the activation has last seen.</summary>
/// <remarks>It continues on the caller's scheduler after each await, because a reentrant grain may use its state meanwhile.</remarks>
internal sealed class MultiDcGrainStorage : IGrainStorage, ILifecycleParticipant<ISiloLifecycle>
{
    private static readonly TimeSpan SettlePause = TimeSpan.FromSeconds(1);

    private readonly IServiceProvider services;
    private readonly MultiDcStorageOptions options;
    private readonly ProviderConnection connection;
    private readonly IActivatorProvider activators;
    private readonly ProviderMetrics metrics;
    private readonly StateStore store;
    private readonly StateHolds holds;
    private readonly StateFence fence;
    private readonly StateOutboxes outboxes;
    private readonly UploadSweeper sweeper;

    public MultiDcGrainStorage(IServiceProvider services, MultiDcStorageOptions options)
    {
        (this.services, this.options) = (services, options);
        connection = new(services, options);
        activators = services.GetRequiredService<IActivatorProvider>();
        metrics = services.GetRequiredService<ProviderMetrics>();
        var logger = services.GetRequiredService<ILogger<MultiDcGrainStorage>>();
        var uploads = new StateUploads(connection, logger);
        store = new(connection, uploads, services.GetRequiredService<KnownStates>());
        holds = new(services, connection, store, options.Time, logger);
        fence = new(services, options, connection);
        outboxes = new(services, options);
        sweeper = new(uploads, new(connection, logger), options.Time, logger);
    }

    public StateOutboxes Outboxes => outboxes;

    public MultiDcStorageOptions Options => options;

    public bool IsCopying => !string.IsNullOrEmpty(options.CopyFrom);

    private StateSerializer Serializer => field ??= StateSerializer.For(services, options);

    private GrainIndexes Indexes => field ??= services.GetService<GrainIndexes>() ?? new(services, []);

    private StateCopier Copier => field ??= new(services, options.CopyFrom!, this, options);

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public async Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var key = connection.Keys.State(grainId, stateName);
        if (TransactionalGrain<T>(grainId) is { } grain && TransactionFence.BeginLoad(grain, stateName, holds, key) is { } load)
        {
            await load.WriteAsync(() => LoadAsync(stateName, grain, grainState, cancellationToken));
            return;
        }

        var journal = JournalOf<T>(grainId);
        try
        {
            var stored = await ReadOrCopyAsync<T>(key, stateName, grainId, cancellationToken);
            var etag = stored?.ETag ?? default;
            var former = grainState.ETag;
            Fill(grainState, ActivationOf(grainId), key, etag, stored?.Content ?? default);
            outboxes.Of<T>(ActivationOf(grainId))?.OnRead(key);
            outboxes.DeadlinesOf(ActivationOf(grainId))?.OnRead(key);
            IndexWriterOf(stateName, grainId)?.OnRead(etag, grainState.RecordExists ? grainState.State : null);
            if (journal?.MayGoOn(etag, grainState.State!, options.MergeJournals) == false)
            {
                throw Conflict(key, former);
            }
        }
        catch (Exception exception) when (journal is not null && exception is not MultiDcRejectedException { IsTransient: true })
        {
            await journal.EndAsync(exception);
        }
    }

    public async Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var (key, etag) = (connection.Keys.State(grainId, stateName), StateETag.Parse(grainState.ETag));
        var load = TransactionalGrain<T>(grainId)?.GetComponent<TransactionFence>()?.LoadOf(stateName);
        var journal = JournalOf<T>(grainId);
        try
        {
            var activation = ActivationOf(grainId);
            var former = Remainders.Find(activation, key, grainState.ETag) ?? await ReadRemainderAsync<T>(key, etag, cancellationToken);
            var (content, remainder) = Serialize(stateName, grainId, grainState.State, former);
            var change = new StateChange(key, etag, content) { If = FenceOf(grainId) };
            var written = journal is not null ? await SettleAsync(change, journal, cancellationToken)
                : load is null ? await ChangePlainAsync<T>(stateName, grainId, change, grainState.ETag, cancellationToken)
                : await load.WriteAsync(() => ChangeAsync(change with { Then = [holds.Renew(key)] }, grainState.ETag, cancellationToken));
            grainState.ETag = Remainders.Remember(activation, key, written, remainder);
            grainState.RecordExists = true;
            store.ForgetAfter(activation, key);
        }
        catch (Exception exception) when (journal is not null)
        {
            if (exception is MultiDcRejectedException { IsTransient: true } or InconsistentStateException { InnerException: null })
            {
                journal.NoteFailed(etag, grainState.State!);
                throw;
            }

            await journal.EndAsync(exception);
        }
        catch (MultiDcRejectedException refusal) when (load is not null && refusal.Reason == RejectionReason.InvalidArgument)
        {
            if (await store.ReadAsync(key, cancellationToken) is { } stored && stored.ETag == etag)
            {
                var before = Serializer.Deserialize<T>(new(stored.Content));
                RefusedPrepares.Send(ActivationOf(grainId)!.GrainReference, stateName, grainState.State, before, refusal.Message);
            }

            throw;
        }
        catch (Exception)
        {
            outboxes.Of<T>(ActivationOf(grainId))?.OnWriteFailed(key);
            outboxes.DeadlinesOf(ActivationOf(grainId))?.OnWriteFailed(key);
            throw;
        }
    }

    public async Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var change = new StateChange(connection.Keys.State(grainId, stateName), StateETag.Parse(grainState.ETag), default)
        {
            Clears = true,
            If = FenceOf(grainId),
            Then = IsCopying ? [Mark(connection.Keys.CopyMark(grainId, stateName))] : [],
        };
        var cleared = await ChangePlainAsync<T>(stateName, grainId, change, grainState.ETag, cancellationToken);
        Fill(grainState, ActivationOf(grainId), change.Key, cleared, default);
        outboxes.DeadlinesOf(ActivationOf(grainId))?.OnRead(change.Key);
    }

    /// <summary>The key of a state. Null if this storage is not where the deadlines are.</summary>
    public string? FindKeyForDeadlines(GrainId grainId, string stateName) =>
        outboxes.TakesDeadlines ? connection.Keys.State(grainId, stateName) : null;

    /// <summary>Stores a copied state, unless its key has changed or it has a mark. The mark keeps a cleared state away.</summary>
    public async Task<bool> ImportAsync(
        string stateName, GrainId grainId, StateETag etag, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        var (key, mark) = (connection.Keys.State(grainId, stateName), connection.Keys.CopyMark(grainId, stateName));
        StateChange change = new(key, etag, content) { If = [When.Absent(mark)], Then = [Mark(mark)] };
        return await store.ChangeAsync(change, cancellationToken) is not null;
    }

    /// <summary>The ETag that a copy may replace. Null if that would lose data.</summary>
    public async Task<StateETag?> FindReplaceableAsync<T>(string key, CancellationToken cancellationToken)
    {
        var stored = await store.ReadAsync(key, cancellationToken);
        return IsBlank<T>(stored) ? stored?.ETag ?? default(StateETag) : null;
    }

    /// <summary>The state that a grain would get from this content.</summary>
    public T Deserialize<T>(ReadOnlyMemory<byte> content) => Serializer.Deserialize<T>(new(content)) ?? New<T>();

    public static WriteOperation Mark(string key) => Do.PutBytes(key, StoredValue.Of([]));

    public void Participate(ISiloLifecycle lifecycle) => sweeper.RunDuring(lifecycle);

    private async Task<StoredState?> ReadOrCopyAsync<T>(string key, string stateName, GrainId grainId, CancellationToken cancellationToken)
    {
        // A copy from another provider is written without the fence.
        var level = IsCopying ? ReadLevel.Linearizable : fence.LevelOfRead(ActivationOf(grainId));
        var stored = await store.ReadAsync(key, level, cancellationToken);
        return IsCopying && IsBlank<T>(stored)
            && await Copier.CopyAsync<T>(stateName, grainId, cancellationToken) != CopyOutcome.NotInSource
            ? await store.ReadAsync(key, cancellationToken)
            : stored;
    }

    // For an activation that has migrated here with its state. If that has changed since, the write fails anyway.
    private async Task<Remainder> ReadRemainderAsync<T>(string key, StateETag etag, CancellationToken cancellationToken)
    {
        if (await store.ReadAsync(key, cancellationToken) is not { } stored || stored.ETag != etag)
        {
            return Remainder.None;
        }

        var (state, remainder) = Serializer.DeserializeForWrite<T>(new(stored.Content));
        if (Serializer.FindLostInTransit(state) is { } lost)
        {
            throw new InconsistentStateException(
                $"The state '{key}' was not changed, because Orleans has migrated this activation without {lost}. Retry the call: the "
                + "next activation reads what is stored. To avoid this, mark that member with [Id].", null, etag.Text);
        }

        return remainder;
    }

    private async Task<StateETag> LoadAsync<T>(
        string stateName, IGrainContext grain, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var key = connection.Keys.State(grain.GrainId, stateName);
        var read = await ReadOrCopyAsync<T>(key, stateName, grain.GrainId, cancellationToken);
        try
        {
            var (etag, content) = await holds.TakeAsync(
                key, read, () => Serialize(stateName, grain.GrainId, New<T>(), Remainder.None).Content, fence.Of(grain.GrainId, grain),
                grain.GetComponent<Ownership>()?.Claim is not null, cancellationToken);
            Fill(grainState, grain, key, etag, content);
            return etag;
        }
        catch (MultiDcRejectedException held) when (held.Reason == RejectionReason.PreconditionFailed)
        {
            // Orleans would let the callers of a failed activation wait for 5 s, with the locks of their transactions.
            grain.Deactivate(new(DeactivationReasonCode.ActivationFailed, held, held.Message), CancellationToken.None);
            throw;
        }
    }

    // Neither a journal nor a transactional state. The deadlines are taken in the turn that has serialized it.
    private Task<StateETag> ChangePlainAsync<T>(
        string stateName, GrainId grain, StateChange change, string? etag, CancellationToken cancellation) =>
        outboxes.DeadlinesOf(ActivationOf(grain)) is { } deadlines
            ? deadlines.WriteAsync(change, withDeadlines => ChangeWithIndexesAsync<T>(stateName, grain, withDeadlines, etag, cancellation))
            : ChangeWithIndexesAsync<T>(stateName, grain, change, etag, cancellation);

    private Task<StateETag> ChangeWithIndexesAsync<T>(
        string stateName, GrainId grain, StateChange change, string? etag, CancellationToken cancellation) =>
        IndexWriterOf(stateName, grain) is { } indexes
            ? indexes.WriteAsync(change, withEntries => ChangeWithOutboxAsync<T>(grain, withEntries, etag, cancellation))
            : ChangeWithOutboxAsync<T>(grain, change, etag, cancellation);

    private IndexWriter? IndexWriterOf(string stateName, GrainId grain) =>
        Indexes.Find(this, grain.Type, stateName)?.WriterOf(grain, ActivationOf(grain));

    private Task<StateETag> ChangeWithOutboxAsync<T>(GrainId grain, StateChange change, string? etag, CancellationToken cancellation) =>
        outboxes.Of<T>(ActivationOf(grain)) is { } outbox
            ? outbox.WriteAsync(change, withEvents => ChangeAsync(withEvents, etag, cancellation))
            : ChangeAsync(change, etag, cancellation);

    // Only InconsistentStateException makes Orleans drop the activation and read again. A refusal must not be one: it would come again.
    private async Task<StateETag> ChangeAsync(StateChange change, string? etag, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        try
        {
            if (await store.ChangeAsync(change, cancellationToken) is { } written)
            {
                return written;
            }

            metrics.Conflicts.Add(1);
            throw Conflict(change.Key, etag);
        }
        catch (MultiDcOutcomeUnknownException unknown)
        {
            metrics.UnknownWrites.Add(1);
            throw new InconsistentStateException(
                $"It is unknown whether the state '{change.Key}' was changed, or still will be. The next activation reads again.",
                null, etag, unknown);
        }
    }

    // Repeats a write without an answer until its outcome is known. Orleans would add newer events, and lose them if the first lands late.
    private async Task<StateETag> SettleAsync(StateChange change, JournalFailure journal, CancellationToken cancellationToken)
    {
        InconsistentStateException unknown;
        try
        {
            return await ChangeAsync(change, change.ETag.Text, cancellationToken);
        }
        catch (InconsistentStateException exception) when (exception.InnerException is MultiDcOutcomeUnknownException)
        {
            unknown = exception;
        }

        var wasRefused = false;
        while (!journal.HasEnded)
        {
            try
            {
                var stored = await store.ReadAsync(change.Key, cancellationToken);
                if ((stored?.ETag ?? default) != change.ETag)
                {
                    return stored is not null && stored.Content.Span.SequenceEqual(change.Content.Span) ? stored.ETag : throw unknown;
                }

                // The state is unchanged, so the fence of a global grain has refused it.
                if (wasRefused)
                {
                    break;
                }

                if (await store.ChangeAsync(change, cancellationToken) is { } written)
                {
                    return written;
                }

                wasRefused = true;
            }
            catch (MultiDcRejectedException refusal) when (!refusal.IsTransient)
            {
                break;
            }
            catch (MultiDcException)
            {
                await Task.Delay(SettlePause, options.Time, cancellationToken);
            }
        }

        throw unknown;
    }

    private static InconsistentStateException Conflict(string key, string? etag) => new(
        $"The state '{key}' was not changed, because it is no longer as this activation read it. Another activation has written it, "
        + "perhaps in another cluster. Retry the call: the next activation reads what is stored.", null, etag);

    /// <summary>The bytes of a state. It throws if they cannot be stored, and makes no call to MultiDc.</summary>
    private (ReadOnlyMemory<byte> Content, Remainder Remainder) Serialize<T>(string stateName, GrainId grainId, T state, Remainder former)
    {
        try
        {
            var (content, remainder) = Serializer.Serialize(state, former);
            metrics.StateBytes.Record(content.Length);
            return (content, remainder);
        }
        catch (StateTooLargeException tooLarge)
        {
            var detail = $"the state of grain {grainId} {tooLarge.Message} "
                + "Split it into several states or grains, or set a GrainStorageSerializer that writes less";
            throw new Rejected(RejectionReason.InvalidArgument, detail)
                .ToException(options.Keyspace, connection.Keys.State(grainId, stateName));
        }
    }

    private void Fill<T>(IGrainState<T> grainState, IGrainContext? activation, string key, StateETag etag, ReadOnlyMemory<byte> content)
    {
        var exists = etag != default;
        var (state, remainder) = exists ? Serializer.DeserializeForWrite<T>(new(content)) : (New<T>(), Remainder.None);
        grainState.State = state ?? New<T>();
        grainState.ETag = Remainders.Remember(activation, key, etag, remainder);
        grainState.RecordExists = exists;
        store.ForgetAfter(activation, key);
    }

    private Compare[] FenceOf(GrainId grainId) => fence.Of(grainId, ActivationOf(grainId));

    private JournalFailure? JournalOf<T>(GrainId grainId) =>
        OrleansTypes.IsJournal(typeof(T)) ? ActivationOf(grainId)?.GetComponent<JournalFailure>() : null;

    private IGrainContext? TransactionalGrain<T>(GrainId grainId) =>
        OrleansTypes.IsTransactionalState(typeof(T)) ? ActivationOf(grainId) : null;

    // Null for a tool that reads the state of a grain. It must not disturb the grain.
    private IGrainContext? ActivationOf(GrainId grainId) =>
        services.GetService<IGrainContextAccessor>()?.GrainContext is { } grain && grain.GrainId == grainId ? grain : null;

    // Loads and transactions that only read store a record, too.
    private bool IsBlank<T>(StoredState? stored) =>
        stored is null
        || (OrleansTypes.IsTransactionalState(typeof(T))
            && OrleansTransactions.IsNeverChanged(Serializer.Deserialize<T>(new(stored.Content))));

    private T New<T>() => activators.GetActivator<T>().Create();
}
