using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Core;

namespace MultiDc.OrleansProviders.Queries.Operations;

/// <summary>Drops the other copies of an index that no silo uses any more. A silo that needs one after all builds it again.</summary>
/// <param name="own">The copy that this silo uses.</param>
/// <param name="keyspace">Its keyspace.</param>
/// <param name="time">The clock.</param>
internal sealed class UnusedCopies(IndexDefinition own, MultiDcKeyspace keyspace, TimeProvider time)
{
    /// <summary>A copy is kept for at least this long, so that a restart or a quick rollback finds it.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromMinutes(5);

    // Silos that never run for a whole period, as during development, must not use up the trackers of the keyspace.
    private const int MostKept = 2;

    private readonly GrainInspector inspector = new(new ClientKeyspace(keyspace, countLimit: 1), own.States.Application, time);

    private string[] unusedBefore = [];

    /// <summary>Call this once in each <see cref="Period"/>. Returns the IDs of the copies that it has dropped.</summary>
    /// <exception cref="MultiDcException">A request has failed.</exception>
    public async Task<List<string>> DropAsync(CancellationToken cancellationToken)
    {
        var all = await inspector.ListIndexesAsync(cancellationToken).ConfigureAwait(false);
        var unused = all.Where(one => one.Worker is null && one.Id != own.Keys.Id && IndexIds.DeclaredOf(one.Id) == own.Name)
            .Select(static one => one.Id).ToArray();
        string[] due = unused.Length > MostKept ? unused : [.. unused.Intersect(unusedBefore)];
        unusedBefore = unused;
        if (due.Length == 0)
        {
            return [];
        }

        List<string> dropped = [];
        foreach (var copy in await IndexRemoval.ObserveAsync(inspector, due.Contains, cancellationToken).ConfigureAwait(false))
        {
            if (copy.Worker is null)
            {
                await new IndexRemoval(keyspace, inspector, new(own.States.Application, copy.Id)).RemoveAsync(cancellationToken)
                    .ConfigureAwait(false);
                dropped.Add(copy.Id);
            }
        }

        return dropped;
    }
}
