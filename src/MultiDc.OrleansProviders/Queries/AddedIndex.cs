using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Fingerprints;
using MultiDc.OrleansProviders.Queries.Runtime;

namespace MultiDc.OrleansProviders.Queries;

/// <summary>
/// An index that this silo has added, and the stored copy that it uses. The fingerprint selects the first copy. If that turns out to have
/// other values than this silo computes, the silo resets it and moves to the next one. Silos that disagree therefore end up with separate
/// copies, instead of correcting each other.
/// </summary>
internal sealed partial class AddedIndex
{
    private const int MaxCopies = 4;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    private readonly StateClass states;
    private readonly ILogger logger;
    private Copy current;

    public AddedIndex(IDeclaredIndex declared, StoredClass stored, IndexFingerprint fingerprint, ILogger logger)
    {
        Declared = declared;
        Storage = stored.Storage;
        Fingerprint = fingerprint;
        states = stored.States;
        this.logger = logger;
        current = CopyAt(0, fingerprint.VaryingCall is { } call ? $"its selector uses {call}" : null);
        if (fingerprint.Failure is { } failure)
        {
            LogNoFingerprint(logger, declared.Id, failure);
        }
    }

    public IDeclaredIndex Declared { get; }

    public QueriedStorage Storage { get; }

    public IndexFingerprint Fingerprint { get; }

    public Copy Current => Volatile.Read(ref current);

    public IndexDefinition Definition => Current.Definition;

    private TimeProvider Time => Storage.Storage.Options.Time;

    /// <param name="rangeIn">Returns the range for the keys of a copy.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    public async IAsyncEnumerable<IndexMatch> FindAsync(
        Func<IndexKeys, QueryRange> rangeIn, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var copy = Current;
        while (!copy.IsSampled)
        {
            await SampleAsync(copy, cancellationToken).ConfigureAwait(false);
            copy = Current;
        }

        await foreach (var match in QueryOf(copy).FindAsync(rangeIn(copy.Definition.Keys), cancellationToken).ConfigureAwait(false))
        {
            yield return match;
        }
    }

    /// <summary>Waits without a time limit, also while MultiDc is unavailable or the keyspace does not exist yet.</summary>
    /// <exception cref="OrleansException">Waiting would not help, because a state or the selector must be corrected.</exception>
    public async Task WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var copy = Current;
            try
            {
                await SampleAsync(copy, cancellationToken).ConfigureAwait(false);
                if (copy == Current)
                {
                    return;
                }
            }
            catch (MultiDcRejectedException refusal) when (refusal.IsTransient || refusal.Reason == RejectionReason.UnknownKeyspace)
            {
                await Task.Delay(RetryPause, Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Gives up a copy in which a state has neither the entry that this silo expects nor a mark.</summary>
    /// <param name="copy">The copy.</param>
    /// <param name="state">The key of that state.</param>
    public async Task LeaveAsync(Copy copy, string state)
    {
        var number = copy.Number + 1;
        var next = CopyAt(number, number < MaxCopies ? null : $"its values keep changing while the states do not, as for '{state}'");
        if (Interlocked.CompareExchange(ref current, next, copy) != copy)
        {
            return;
        }

        LogLeaving(logger, copy.Definition.Keys.Id, state);
        try
        {
            // This silo's writes may have left entries that the copy's other silos do not expect.
            await IndexBuilder.ResetAsync(copy.Definition, Storage.Shards).ConfigureAwait(false);
        }
        catch (MultiDcException exception)
        {
            LogNotReset(logger, copy.Definition.Keys.Id, exception.Message);
        }
        finally
        {
            copy.Left.SetResult();
        }
    }

    // Waits for the copy as a query does, and checks a few of its states unless that has been done.
    private async Task SampleAsync(Copy copy, CancellationToken cancellationToken)
    {
        if (copy.Refusal is { } refusal)
        {
            throw new OrleansException(refusal);
        }

        await QueryOf(copy).RequireReadyAsync(cancellationToken).ConfigureAwait(false);
        if (copy.IsSampled)
        {
            return;
        }

        var audit = new IndexAudit(copy.Definition, Storage.Shards);
        await audit.SampleAsync(cancellationToken).ConfigureAwait(false);
        if (audit.Missing is { } state)
        {
            await LeaveAsync(copy, state).ConfigureAwait(false);
            return;
        }

        copy.IsSampled = true;
    }

    private IndexQuery QueryOf(Copy copy) => copy.Query ??= new(copy.Definition, Storage.Shards, Time, state => LeaveAsync(copy, state));

    private Copy CopyAt(int number, string? flaw)
    {
        var fingerprint = number == 0 ? Fingerprint.Value : IndexFingerprint.Hash($"{Fingerprint.Value} {number}");
        var keys = new IndexKeys(Storage.Keys, IndexIds.OfCopy(Declared.Id, fingerprint));
        var refusal = $"The index '{Declared.Id}' cannot give exact results, because {flaw}. The indexed value must depend only on the "
            + "stored state. Store the value in the state, or index a member that is stored, such as a due date, and query a range of it.";
        var definition = new IndexDefinition(keys, states, Declared.Select) { MayVary = Fingerprint.MayVary, Times = Fingerprint.Times };
        return new(number, definition, flaw is null ? null : refusal);
    }

    [LoggerMessage(6345, LogLevel.Warning, "Index {Index} lacks the entry that this silo computes for the state '{State}', so queries may"
        + " have missed grains. The silo builds another copy. Make sure that the indexed value depends only on the stored state")]
    private static partial void LogLeaving(ILogger logger, string index, string state);

    [LoggerMessage(6441, LogLevel.Warning, "Index {Index} could not be reset, so the queries of other silos may miss grains until they"
        + " notice it too. To have it rebuilt now, delete one of its entries. {Reason}")]
    private static partial void LogNotReset(ILogger logger, string index, string reason);

    [LoggerMessage(6445, LogLevel.Warning, "The code of index {Index} could not be analyzed, so the index is built again after every"
        + " deployment. Let the selector and the state class call less code. {Reason}")]
    private static partial void LogNoFingerprint(ILogger logger, string index, string reason);

    /// <summary>One stored copy of the index, as this silo uses it.</summary>
    /// <param name="number">How many copies the silo has left.</param>
    /// <param name="definition">The copy.</param>
    /// <param name="refusal">Why no copy can be exact. If it is set, the silo neither maintains nor queries this one.</param>
    internal sealed class Copy(int number, IndexDefinition definition, string? refusal)
    {
        public int Number => number;

        public IndexDefinition Definition => definition;

        public string? Refusal => refusal;

        public TaskCompletionSource Left { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool IsSampled { get; set; }

        public IndexQuery? Query { get; set; }
    }
}
