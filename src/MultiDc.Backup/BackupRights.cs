using MultiDc.Access;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.Backup;

/// <summary>Reads the roles of users for a backup, and gives them back in a restore.</summary>
internal sealed class BackupRights(SystemWork work)
{
    private readonly IDatacenterLinks? links = work.Client.Links;
    private readonly Reporter progress = work.Progress;

    /// <summary>True if the last read has failed for another reason than the caller's rights.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>The roles on some keyspaces. Null if there are none, or if the caller may not see them.</summary>
    /// <param name="keyspaces">Their names. Null: all roles.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public async Task<IReadOnlyList<AccessRole>?> ReadAsync(
        IReadOnlyCollection<string>? keyspaces, CancellationToken cancellationToken)
    {
        // Only a client with connections of its own can ask for roles.
        if (links is null)
        {
            return null;
        }

        var report = await GetAsync(cancellationToken).ConfigureAwait(false);
        HasFailed = report.Failure is not (null or Rejected { Reason: RejectionReason.AccessDenied });
        if (report.Failure is { } failure)
        {
            // A backup of the keys is better than none. Where rights are off, nobody misses them.
            if (report is not { Mode: AccessMode.Off, Failure: Rejected { Reason: RejectionReason.AccessDenied } })
            {
                progress.Notice($"The backup does not include users and permissions: {Outcomes.Describe(failure)}");
            }

            return null;
        }

        AccessRole[] roles = [.. report.Roles.Where(role => keyspaces is null || keyspaces.Contains(role.Keyspace))];
        return roles.Length == 0 ? null : roles;
    }

    /// <summary>
    /// Gives the roles of a backup back if the system is new. Elsewhere they may have been revoked for a reason, so the user is only told.
    /// </summary>
    /// <param name="manifest">The backup.</param>
    /// <param name="isNewSystem">True if the whole backup was restored, and no keyspace had keys before.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="BackupException">A role cannot be granted.</exception>
    public async Task RestoreIfNewAsync(BackupManifest manifest, bool isNewSystem, CancellationToken cancellationToken)
    {
        if (manifest.Access is not { Count: > 0 } roles)
        {
            return;
        }

        var advice = $"To add them, {work.Words.AddRights(manifest.Id)}";
        var report = await GetAsync(cancellationToken).ConfigureAwait(false);
        if (report.Failure is { } failure)
        {
            progress.Notice(
                $"The backup has {Counted.Of(roles.Count, "role")} of users, not restored: {Outcomes.Describe(failure)}. {advice}");
        }
        else if (isNewSystem && report.Roles.IsEmpty)
        {
            await GrantAsync(roles, advice, cancellationToken).ConfigureAwait(false);
        }
        else if (Lacking(roles, report) is { Length: > 0 } lacking)
        {
            progress.Notice($"The backup has {Counted.Of(lacking.Length, "role")} of users that the system lacks. {advice}");
        }
    }

    /// <summary>Adds the roles of a backup that the system lacks. A user's present role for the same keys stays.</summary>
    /// <exception cref="BackupException">The backup has none, or a role cannot be granted.</exception>
    public async Task RestoreAsync(BackupManifest manifest, CancellationToken cancellationToken)
    {
        var roles = manifest.Access ?? throw new BackupException(BackupError.Rejected,
            $"backup {manifest.Id} has no users and permissions");
        if (roles.Count == 0)
        {
            // Where permissions are off, nobody may ask for the present roles.
            await GrantAsync(roles, work.Words.GoesOn, cancellationToken).ConfigureAwait(false);
            return;
        }

        var report = await GetAsync(cancellationToken).ConfigureAwait(false);
        await (report.Failure is { } failure
            ? throw new BackupException(BackupProblem.ErrorOf(failure), Outcomes.Describe(failure))
            : GrantAsync(Lacking(roles, report), work.Words.GoesOn, cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>False also if the roles cannot be read.</summary>
    public async Task<bool> HasNoRolesAsync(CancellationToken cancellationToken) =>
        await GetAsync(cancellationToken).ConfigureAwait(false) is { Failure: null, Roles.IsEmpty: true };

    private static AccessRole[] Lacking(IReadOnlyList<AccessRole> roles, RoleReport present) =>
        [.. roles.ExceptBy(present.Roles.Select(KeysOf), KeysOf)];

    private static (string User, string Keyspace, string Prefix) KeysOf(AccessRole role) => (role.User, role.Keyspace, role.Prefix);

    private async Task GrantAsync(IReadOnlyList<AccessRole> roles, string advice, CancellationToken cancellationToken)
    {
        foreach (var role in roles)
        {
            var reply = await AccessRequest
                .Of(links, grain => grain.GrantAsync(role), static reply => reply.Failure, static failure => new(failure, false))
                .SendAsync(links, work.Timeout, cancellationToken).ConfigureAwait(false);
            if (reply.Failure is { } failure)
            {
                throw new BackupException(
                    BackupProblem.ErrorOf(failure),
                    $"a role of user {Shown.Quoted(role.User)} is not restored, nor those after it: "
                        + $"{Outcomes.Describe(failure)}. {advice}");
            }
        }

        progress.Notice($"{Counted.Of(roles.Count, "role")} of users restored. 'multidc access list' prints all");
    }

    private Task<RoleReport> GetAsync(CancellationToken cancellationToken) => AccessRequest
        .Of(links, AskAsync, static report => report.Failure, static failure => new(failure, AccessMode.Off, [], []), isRead: true)
        .SendAsync(links, work.Timeout, cancellationToken);

    // Asks first who the caller is. Otherwise each backup of a user who may only read would be a refusal in the audit log.
    private static async Task<RoleReport> AskAsync(IAccessGrain grain)
    {
        var caller = await grain.DescribeCallerAsync().ConfigureAwait(false);
        return caller.IsAdministrator || caller.Roles.Any(IsAdministrator)
            ? await grain.GetRolesAsync().ConfigureAwait(false)
            : new(
                new Rejected(RejectionReason.AccessDenied, "only a user with 'admin' on all keyspaces may see the roles"),
                caller.Mode, [], []);
    }

    private static bool IsAdministrator(AccessRole role) => role is { Right: AccessRight.Admin, Keyspace: AccessRole.AllKeyspaces };
}
