namespace MultiDc.Client.Integrations;

/// <summary>A permission without which a feature cannot work.</summary>
/// <param name="Client">The feature's client.</param>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="Application">The application's name.</param>
/// <param name="Key">One of the feature's keys. It need not exist.</param>
internal sealed record NeededPermission(IMultiDcClient Client, string Keyspace, string Application, string Key)
{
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

    /// <summary>Says how to get the permission. A silo's own advice would grant the whole keyspace.</summary>
    /// <exception cref="MultiDcException">No datacenter answers.</exception>
    public async Task<string> DescribeDenialAsync(CancellationToken cancellationToken)
    {
        var user = (await Callers.DescribeAsync(Client, cancellationToken).ConfigureAwait(false))?.User ?? "USER";
        var right = Writes ? "write" : "read";
        return $"User '{user}' has no permission to {right} '{Application}/' in keyspace '{Keyspace}'. Check the application's name and "
            + $"certificate. An administrator can allow it: multidc access grant {user} {right} {Keyspace} --prefix {Application}/";
    }
}
