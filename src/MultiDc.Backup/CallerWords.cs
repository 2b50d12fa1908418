namespace MultiDc.Backup;

/// <summary>How messages name a remedy. Programs set properties, and users of <c>multidc</c> give options.</summary>
internal sealed record CallerWords
{
    public string Call { get; init; } = "call";

    public string Keyspaces { get; init; } = nameof(RestoreOptions.Keyspaces);

    public string BackupId { get; init; } = nameof(RestoreOptions.BackupId);

    public string NewName { get; init; } = nameof(RestoreOptions.NewName);

    public string Overwrite { get; init; } = nameof(RestoreOptions.Overwrite);

    public string FromSystem { get; init; } = nameof(RestoreOptions.FromSystem);

    public string AllowLowerRevisions { get; init; } = nameof(RestoreOptions.AllowLowerRevisions);

    /// <summary>What tells the ids of backups.</summary>
    public string Lists { get; init; } = $"{nameof(BackupRepository.ListIds)} returns";

    /// <summary>How to add the roles of the backup with this id.</summary>
    public Func<string, string> AddRights { get; init; } =
        static id => $"call {nameof(BackupRepository.RestoreRightsAsync)} with backup {id}";

    /// <summary>How to go on with a restore of the backup with this id.</summary>
    public Func<string, string> RestoreRest { get; init; } =
        static id => $"retry the call with {nameof(RestoreOptions.Overwrite)} and {nameof(RestoreOptions.BackupId)} {id}";

    /// <summary>How to name keyspaces.</summary>
    public Func<IEnumerable<string>, string> Listed { get; init; } = static names => string.Join(", ", names);

    public string GoesOn => $"The same {Call} resumes from here";
}
