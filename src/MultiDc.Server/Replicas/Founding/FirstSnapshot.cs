using MultiDc.Storage;

namespace MultiDc.Server.Replicas.Founding;

/// <summary>
/// Lets the log of a founding replica begin at the first index of its keyspace: with an empty snapshot of term zero. All founders have the
/// same one, so their logs match. To Raft and to the stores it is a log that was compacted.
/// </summary>
internal static class FirstSnapshot
{
    /// <summary>Installs the snapshot if the replica has never taken part. Also after a crash that came in between.</summary>
    /// <returns>The opening to use. It has recovered the snapshot.</returns>
    public static async ValueTask<IReplicaStorage> InstallAsync(IReplicaStore store, IReplicaStorage opened, LogIndex firstIndex)
    {
        var recovered = opened.Recovered;
        if (recovered.HardState.Term != Term.Zero || recovered.LastEntry.Index >= firstIndex)
        {
            return opened;
        }

        await using (opened)
        {
            var empty = await opened.State.StageAsync(new(new(Term.Zero, firstIndex), recovered.Snapshot.Configuration));
            await opened.WriteAsync(new() { Install = empty });
        }

        return (await store.OpenAsync(opened.Replica, null))!;
    }
}
