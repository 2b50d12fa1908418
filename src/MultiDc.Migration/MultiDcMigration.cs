namespace MultiDc.Migration;

/// <summary>Moves an application out of Orleans' providers for Redis and ADO.NET.</summary>
public static class MultiDcMigration
{
    /// <summary>
    /// Lists the states in each storage that a <c>CopyFrom</c> names, copies them and the former reminder service's reminders, and compares
    /// both sides. It only reads the former providers, and overwrites nothing. So it is safe to repeat, also while grains write.
    /// </summary>
    /// <param name="services">The services of a silo that has started.</param>
    /// <param name="options">Null: the defaults.</param>
    /// <param name="cancellationToken">Stops it.</param>
    /// <returns>Keep the former providers until <see cref="MigrationReport.IsComplete"/>.</returns>
    /// <exception cref="InvalidOperationException">The silo has nothing to move from.</exception>
    /// <exception cref="Client.MultiDcRejectedException">MultiDc is away, or a keyspace or right is missing.</exception>
    public static Task<MigrationReport> MigrateToMultiDcAsync(
        this IServiceProvider services, MigrationOptions? options = null, CancellationToken cancellationToken = default) =>
        Task.Run(() => new MigrationRun(services, options ?? new()).RunAsync(cancellationToken), cancellationToken);
}

/// <summary>How to migrate.</summary>
public sealed class MigrationOptions
{
    /// <summary>Reads and checks all, and writes nothing. That also works in a silo that has no MultiDc yet.</summary>
    public bool DryRun { get; init; }

    /// <summary>Gets a line for each 1,000 states, and at the end of each pass.</summary>
    public Action<string>? Progress { get; init; }

    /// <summary>
    /// ADO.NET stores a string key that looks hexadecimal as a number, without its case and its leading zeros. This gets the grain with the
    /// number in lower case, and returns the real key. Null: such states are failures.
    /// </summary>
    public Func<GrainId, string?>? SpellKey { get; init; }
}
