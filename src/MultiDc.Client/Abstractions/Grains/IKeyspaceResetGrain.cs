using Orleans.Concurrency;
using Orleans.Metadata;

namespace MultiDc.Grains;

/// <summary>
/// Prepares a keyspace for a backup whose revisions are greater than its own. The grain of <see cref="IRingGrain"/>
/// does this, with the same key.
/// </summary>
[Alias("MultiDc.IKeyspaceResetGrain"), DefaultGrainType("ring")]
internal interface IKeyspaceResetGrain : IGrainWithStringKey
{
    /// <summary>
    /// Drops a keyspace, so that it can be restored, and creates an empty one with the same name and settings, in one step. Changes nothing
    /// if the keyspace begins above the revision already. So it is safe to repeat.
    /// </summary>
    /// <param name="keyspace">Its name.</param>
    /// <param name="above">All revisions of the new keyspace are greater than this one.</param>
    [AlwaysInterleave, Alias("ResetKeyspace")]
    Task<WriteResult> ResetKeyspaceAsync(string keyspace, Revision above);
}
