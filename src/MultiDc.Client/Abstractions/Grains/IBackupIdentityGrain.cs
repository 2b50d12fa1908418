using System.ComponentModel;
using Orleans.Metadata;

namespace MultiDc.Grains;

/// <summary>Tells a backup command which backups are the system's own.</summary>
[Alias("MultiDc.IBackupIdentityGrain"), DefaultGrainType("system"), EditorBrowsable(EditorBrowsableState.Never)]
internal interface IBackupIdentityGrain : IGrainWithStringKey
{
    /// <inheritdoc cref="IBackupIdentityStore.ReadAsync"/>
    [Alias("ReadBackupIdentity")]
    Task<string?> ReadBackupIdentityAsync();
}
