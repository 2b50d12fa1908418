using MultiDc.Ring;

namespace MultiDc.Backup.Chains;

/// <summary>Gives a keyspace one point, for a command. It goes on with a chain that an earlier command has not finished.</summary>
internal static class ChainCreation
{
    private const int MaxBeginnings = 4;

    /// <summary>Returns the time before which the point has all writes.</summary>
    public static async Task<DateTimeOffset> RunAsync(ChainWork work, KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var last = (await work.ListOwnAsync(keyspace, ChainKind.Manual, cancellationToken).ConfigureAwait(false)).LastOrDefault();
        var writer = last is not null && await work.Bucket.ListLogAsync(last, cancellationToken).ConfigureAwait(false) is { Points: [] } log
            ? await ChainWriter.ResumeAsync(work, keyspace, log, cancellationToken).ConfigureAwait(false) : null;
        for (var beginnings = 1; ; beginnings++, writer = null)
        {
            try
            {
                writer ??= ChainWriter.Begin(work, keyspace, ChainKind.Manual, last);
                await writer.RunAsync(cancellationToken).ConfigureAwait(false);
                return writer.StoredUpTo!.Value;
            }
            catch (ChainEndedException exception)
            {
                await work.LookAsync(cancellationToken).ConfigureAwait(false);
                keyspace = work.View.Keyspaces.FirstOrDefault(one => one.Name == keyspace.Name && beginnings < MaxBeginnings)
                    ?? throw BackupProblem.Of(keyspace.Name, RejectionReason.Unavailable, exception.Message);
                work.Source.Progress.Notice($"{keyspace.Name}: its keys are read again: {exception.Message}");
            }
        }
    }
}
