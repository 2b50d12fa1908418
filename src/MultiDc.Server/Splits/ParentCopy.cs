using MultiDc.Ring;
using MultiDc.Server.StateMachine;
using MultiDc.Server.Transactions;

namespace MultiDc.Server.Splits;

/// <summary>Copies one parent into its children, within one attempt. All methods return false if a shard has not answered.</summary>
internal sealed class ParentCopy(
    ISplitCalls calls, KeyspaceDescriptor parents, KeyspaceDescriptor children, int parent, int[] own, int maxRows)
{
    private const int MaxPageBytes = 512 * 1024;

    // For the pages of all parents together. Each may exceed its share by one row.
    private const int BudgetBytes = 32 << 20;

    private readonly KeyspaceSplit split = parents.Split!;
    private SplitReply?[] filled = [];

    /// <summary>The parent's last answer.</summary>
    public SplitReply? Parent { get; private set; }

    /// <summary>All children have come this far.</summary>
    public CopyPosition Position =>
        filled.Select(static child => child!.State.Position).Aggregate(static (one, other) => one.IsBefore(other) ? one : other);

    public int Pages { get; private set; }

    public bool IsCounted => filled.Append(Parent).All(static shard => shard?.Keys is not null);

    /// <summary>True if the parent is sealed for this attempt, and its children have its last round.</summary>
    public bool IsComplete =>
        Parent!.State is { Phase: ShardPhase.Sealed } last && last.Attempt == split.Attempt && Position.Pass > last.Round;

    /// <summary>A second line of defence, for a copy that is complete.</summary>
    public bool Agrees => IsCounted && Parent!.Revision < children.FirstIndex
        && (Parent.Keys, Parent.Bytes) == (filled.Sum(static child => child!.Keys), filled.Sum(static child => child!.Bytes));

    /// <summary>Finds out how far the copy is. It unseals a parent after an attempt that has ended, and begins the marks.</summary>
    public async Task<bool> LookAsync(TimeLimit limit)
    {
        var looking = SplitDriver.AllAsync(own, child => calls.AskAsync(children, child, new(), limit.Left));
        var isKnown = await AskParentAsync(null, null, limit) && (!Parent!.State.IsMarking || Parent.State.Attempt >= split.Attempt
            || await AskParentAsync(Step(SplitStep.Unseal), null, limit));
        filled = await looking;

        // Marks would only pile up while the children cannot be founded.
        return isKnown && !filled.Contains(null)
            && (Parent!.State.IsMarking || await AskParentAsync(Step(SplitStep.Round), null, limit)) && Parent!.State.IsMarking;
    }

    /// <summary>
    /// Copies a page, after the step that ends its round if one is needed. Returns its bytes, or null if it was not copied.
    /// </summary>
    public async Task<long?> CopyPageAsync(bool seals, TimeLimit limit)
    {
        var (from, state) = (Position, Parent!.State);
        var step = seals ? state.Phase == ShardPhase.Sealed && state.Attempt == split.Attempt ? null
                : Step(SplitStep.Seal) with { ClockMilliseconds = 0 }
            : from.Pass == state.Round ? Step(SplitStep.Round) with { Round = state.Round + 1 } : null;
        if (!await AskParentAsync(step, from, limit) || Parent is not { To: { } to, Rows: var rows })
        {
            return null;
        }

        Parent = Parent with { Rows = [] };
        var byChild = rows.ToLookup(row => StateRows.OwnerOf(row.Key) is { } key ? children.ShardOf(key.Span).Number : -1);

        // Each child gets its own copy of the guards and leases.
        var atOnce = 1 + (BudgetBytes / parents.ShardCount / (1 + BytesOf(byChild[-1])));
        var answers = await SplitDriver.AllAsync(own, child => calls.AskAsync(
            children, child,
            new(KeyValueCommandCodec.Encode(
                Step(SplitStep.Import) with { From = from, To = to, Rows = [.. byChild[child], .. byChild[-1]] })),
            limit.Left), atOnce);
        filled = [.. answers.Zip(filled, static (now, before) => now ?? before)];
        Pages++;
        return answers.Contains(null) ? null : BytesOf(rows);
    }

    /// <summary>Deletes some of the marks that all children have passed.</summary>
    public Task<bool> SweepAsync(TimeLimit limit) =>
        AskParentAsync(Step(SplitStep.Sweep) with { Round = Math.Min(Position.Pass, Parent!.State.Round) }, null, limit);

    private static int BytesOf(IEnumerable<CopiedRow> rows) => rows.Sum(static row => row.Key.Length + (row.Value?.Length ?? 0));

    private SplitCommand Step(SplitStep step) => new(step, split.Incarnation, split.Attempt);

    private async Task<bool> AskParentAsync(SplitCommand? step, CopyPosition? from, TimeLimit limit)
    {
        // Only a few parents are in their first pass at once.
        var maxBytes = from?.Pass == 0 ? MaxPageBytes : Math.Min(MaxPageBytes, BudgetBytes / parents.ShardCount);
        var reply = await calls.AskAsync(
            parents, parent, new(step is null ? default : KeyValueCommandCodec.Encode(step), from, maxRows, maxBytes), limit.Left);

        // This driver may have slept through a cancellation, and the beginning of another split.
        var isOwn = reply is not null && reply.State.Split <= split.Incarnation;
        Parent = isOwn ? reply : Parent;
        return isOwn;
    }
}
