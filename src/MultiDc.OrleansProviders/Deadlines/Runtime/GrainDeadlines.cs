using MultiDc.Client;
using MultiDc.OrleansProviders.Deadlines.Core;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.Shared;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.Deadlines.Runtime;

/// <summary>
/// Adds the deadlines of one activation to the batch that writes its state, and runs those that are due. As with the outbox of streams, an
/// activation whose memory has a change that was not stored with its deadlines writes nothing more. It runs on the grain's scheduler.
/// </summary>
internal sealed class GrainDeadlines(IDeadlineOwner owner, DeadlineTimers timers, Func<Guid> newId) : IStateOutbox
{
    private const int MaxKnown = 64;

    private readonly List<DeadlineChange> unwritten = [];

    // These include the changes that are being written.
    private readonly List<DeadlineChange> unacknowledged = [];
    private readonly HashSet<DeadlineChange> sent = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<string, StoredDeadline> known = [];
    private readonly Dictionary<string, Run> runs = [];
    private readonly HashSet<string> failedStates = [];
    private bool hasFailed;

    public bool HasUnsavedChanges => IsStale || unacknowledged.Count > 0;

    private bool IsStale => hasFailed || failedStates.Count > 0;

    /// <summary>Checks the deadlines of a write, and changes nothing.</summary>
    public DeadlineChange[] Prepare(string stateKey, bool clears, Deadline[] deadlines)
    {
        var repeated = deadlines.Where(static one => one.Finishes is null).CountBy(static one => one.Name);
        if (repeated.FirstOrDefault(static one => one.Value > 1).Key is { } twice)
        {
            throw new ArgumentException($"The write sets or cancels deadline '{twice}' more than once.", nameof(deadlines));
        }

        // A write can finish a deadline and set it again, in any order.
        var now = timers.Clock.UtcNow;
        var changes = DeadlineChange.Merge(deadlines.OrderBy(static one => one.Finishes is null).Select(Describe));
        if (changes.Length > DeadlineRules.MaxChangesPerWrite)
        {
            throw new ArgumentException(
                $"The write changes {changes.Length} deadlines, but at most {DeadlineRules.MaxChangesPerWrite} are allowed.",
                nameof(deadlines));
        }

        var merged = unwritten.Where(one => one.StateKey == stateKey).Concat(changes).DistinctBy(static one => one.Name).Count();
        return merged <= DeadlineRules.MaxChangesPerWrite
            ? changes
            : throw new MultiDcRejectedException(
                RejectionReason.Overloaded,
                $"The state '{stateKey}' was not changed, because its next write would change {merged} deadlines of concurrent calls. "
                + $"At most {DeadlineRules.MaxChangesPerWrite} are allowed. Retry the call.");

        DeadlineChange Describe(Deadline deadline)
        {
            if (deadline.Finishes is { } due && (runs.GetValueOrDefault(due.Name) is not { IsSuperseded: false } run || run.Due != due))
            {
                throw new InvalidOperationException(
                    $"Deadline '{due.Name}' of {owner.Grain} cannot be finished, because it was already finished, cancelled or replaced, "
                    + "or its handler has returned. Nothing was changed.");
            }

            var next = deadline.FindDueTime(now) is { } time ? StoredDeadline.Of(owner.Grain, deadline.Name, time, newId()) : null;
            return new(stateKey, clears, deadline.Name, next, deadline.Finishes?.Revision);
        }
    }

    /// <param name="changes">What <see cref="Prepare"/> has returned in this turn.</param>
    /// <param name="write">Changes the state in memory, and asks Orleans to write it.</param>
    public async Task ChangeAsync(DeadlineChange[] changes, Func<Task> write)
    {
        unwritten.AddRange(changes);
        unacknowledged.AddRange(changes);
        foreach (var change in changes)
        {
            runs.GetValueOrDefault(change.Name)?.IsSuperseded = true;
        }

        try
        {
            await write();

            // Orleans skips a clear that directly follows another one.
            if (!sent.IsSupersetOf(changes))
            {
                throw new InconsistentStateException(
                    $"The deadlines of {owner.Grain} were not changed, because another call has cleared its state at the same time. "
                    + "Retry the call.");
            }
        }
        catch (Exception)
        {
            Fail();
            throw;
        }
        finally
        {
            Array.ForEach(changes, change => unacknowledged.Remove(change));
            sent.ExceptWith(changes);
        }
    }

    public async Task<StateETag> WriteAsync(StateChange change, Func<StateChange, Task<StateETag>> write)
    {
        if (hasFailed)
        {
            throw new InconsistentStateException(
                $"The state '{change.Key}' was not changed, because this activation has a change that was not stored with its deadlines. "
                + "Retry the call: the next activation reads what is stored.");
        }

        var taken = DeadlineChange.Merge(unwritten.Where(IsTaken));
        sent.UnionWith(unwritten.Where(IsTaken));
        unwritten.RemoveAll(IsTaken);
        try
        {
            var written = await write(taken.Aggregate(
                change, (sum, one) => one.AddTo(sum, timers.Store.Keys, owner.Grain, known.GetValueOrDefault(one.Name))));
            failedStates.Remove(change.Key);
            Array.ForEach(taken, one => Remember(one.Name, one.Next));
            return written;
        }
        catch (Exception)
        {
            // Orleans begins the next write before the failure reaches the caller.
            OnWriteFailed(change.Key);
            if (taken.Length > 0)
            {
                Fail();
            }

            throw;
        }
        finally
        {
            // A write whose outcome is unknown may have set them too.
            foreach (var set in taken.Select(static one => one.Next).OfType<StoredDeadline>())
            {
                timers.OnSet(set);
            }
        }

        bool IsTaken(DeadlineChange one) => one.StateKey == change.Key && one.Clears == change.Clears;
    }

    public void OnRead(string stateKey)
    {
        failedStates.Remove(stateKey);

        // An earlier write may have taken a change whose own write would now store the state without it.
        if (unacknowledged.Exists(one => one.StateKey == stateKey && !one.Clears))
        {
            Fail();
        }
    }

    public void OnWriteFailed(string stateKey)
    {
        failedStates.Add(stateKey);
        if (unwritten.Exists(one => one.StateKey == stateKey))
        {
            Fail();
        }
    }

    /// <summary>Runs a deadline if it is current and due. Throws what the handler throws.</summary>
    /// <returns>False if the caller must try again.</returns>
    public async Task<bool> RunAsync(string name, Guid id)
    {
        // The read could overtake a cancellation that is then acknowledged before the handler begins.
        var run = new Run();
        if (unacknowledged.Exists(one => one.Name == name) || !runs.TryAdd(name, run))
        {
            return false;
        }

        try
        {
            var entry = await timers.Store.ReadAsync(owner.Grain, name);
            var stored = entry is null ? null : StoredValue.JsonOf<StoredDeadline>(entry);
            if (stored is null || stored.Id != id)
            {
                return true;
            }

            if (run.IsSuperseded || timers.Clock.Now < stored.At || !owner.IsValid || FailIfStale())
            {
                return false;
            }

            Remember(name, stored);
            run.Due = new(stored, entry!.ModifyRevision.Value);
            await HandleAsync(run.Due);

            // A handler that hides the failure of its write has not stored its result.
            return !FailIfStale() && (run.IsSuperseded || await timers.Store.TryRemoveAsync(stored, run.Due.Revision, owner.Claim));
        }
        finally
        {
            runs.Remove(name);
        }
    }

    private async Task HandleAsync(DueDeadline due)
    {
        try
        {
            await owner.HandleAsync(due);
        }
        catch (Exception)
        {
            FailIfStale();
            throw;
        }
    }

    // A handler would find its work done in memory, and return without storing it.
    private bool FailIfStale()
    {
        if (IsStale)
        {
            Fail();
        }

        return hasFailed;
    }

    private void Fail()
    {
        hasFailed = true;
        unwritten.Clear();
        owner.Deactivate();
    }

    private void Remember(string name, StoredDeadline? current)
    {
        if (known.Remove(name, out var former) && former != current)
        {
            timers.Current.Remove(former);
        }

        if (current is not null)
        {
            if (known.Count >= MaxKnown)
            {
                known.Clear();
            }

            known.Add(name, current);
        }
    }

    private sealed class Run
    {
        /// <summary>Null until the handler begins.</summary>
        public DueDeadline? Due { get; set; }

        /// <summary>True once a write that finishes, cancels or replaces the deadline has begun.</summary>
        public bool IsSuperseded { get; set; }
    }
}
