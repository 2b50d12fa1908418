namespace MultiDc.OrleansProviders;

/// <summary>
/// Says where a provider keeps its data. Without <see cref="ServiceKey"/>, <see cref="ConnectionName"/> and
/// <see cref="ConnectionString"/>, it uses the host's own <see cref="Client.IMultiDcClient"/>.
/// </summary>
public abstract class MultiDcProviderOptions
{
    private protected MultiDcProviderOptions()
    {
    }

    /// <summary>
    /// The application's name: 1 to 63 letters, digits, dots, dashes and underscores. All keys begin with it and a slash. Clusters with the
    /// same name share state and reminders. Null: the setting <c>MultiDc:Application</c>. Only a development silo may have neither, and
    /// then uses <c>default</c>.
    /// </summary>
    public string? Application { get; set; }

    /// <summary>The keyspace, which must exist. Default: <c>default</c>.</summary>
    public string Keyspace { get; set; } = "default";

    /// <summary>The key of a keyed <see cref="Client.IMultiDcClient"/> to use.</summary>
    public object? ServiceKey { get; set; }

    /// <summary>The name of a connection string in the section <c>ConnectionStrings</c>. <see cref="ConnectionString"/> wins.</summary>
    public string? ConnectionName { get; set; }

    /// <summary>A connection string. Providers with the same one share a client.</summary>
    [Redact]
    public string? ConnectionString { get; set; }

    /// <summary>Describes the problems that only this kind of provider can have.</summary>
    internal virtual IEnumerable<string> OwnProblems(IServiceProvider services, string name) => [];
}
