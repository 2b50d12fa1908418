namespace MultiDc.Client.Integrations;

/// <summary>A permission without which a feature cannot work.</summary>
/// <param name="Client">The feature's client.</param>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Prefix">The prefix of its keys, or of the names of its locks.</param>
internal sealed record NeededPermission(IMultiDcClient Client, string Keyspace, string Prefix)
{
    /// <summary>One of the feature's keys. It need not exist.</summary>
    public string Key { get; init; } = Prefix;

    /// <summary>False if the feature only reads.</summary>
    public bool Writes { get; init; } = true;

    /// <summary>Makes a call that needs the permission, and changes nothing.</summary>
    /// <exception cref="MultiDcException">MultiDc denies the call, or does not answer.</exception>
    public Task TryOutAsync(CancellationToken cancellationToken)
    {
        var keyspace = Client.Keyspace(Keyspace);
        if (!Writes)
        {
            return keyspace.GetEntryAsync(Key, cancellationToken);
        }

        // No key has this revision.
        return keyspace.BatchAsync([When.ModifiedAt(Key, new(ulong.MaxValue))], [Do.Delete(Key)], cancellationToken);
    }

    /// <summary>Says how to get the permission. Any wider one could give a web tier the state of grains.</summary>
    /// <exception cref="MultiDcException">No datacenter answers.</exception>
    public async Task<string> DescribeDenialAsync(CancellationToken cancellationToken)
    {
        var user = (await Callers.DescribeAsync(Client, cancellationToken).ConfigureAwait(false))?.User ?? "USER";
        var right = Writes ? "write" : "read";
        return $"User '{user}' has no permission to {right} '{Prefix}' in keyspace '{Keyspace}'. Check the application's name and "
            + $"certificate. An administrator can allow it: multidc access grant {user} {right} {Keyspace} --prefix {Prefix}";
    }
}
