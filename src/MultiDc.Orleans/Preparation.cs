using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.OrleansApplications;

/// <summary>One attempt to confirm that an application has its keyspaces and permissions, and would find its data there.</summary>
internal sealed partial class Preparation(
    IServiceProvider services, ApplicationSettings settings, UsedKeyspaces used, bool createsKeyspaces, ILogger logger)
{
    private const string Section = ApplicationLayout.Section;

    private readonly ApplicationLayout layout = settings.Layout;
    private readonly IMultiDcClient client = used.Client;

    // An Orleans client only reads the membership table.
    private readonly bool writes = services.GetService<ILocalSiloDetails>() is not null;

    /// <summary>Returns a sentence for each problem, followed by the remedy. Nothing is created while there is one.</summary>
    /// <exception cref="MultiDcException">MultiDc does not answer, or refuses the user.</exception>
    public async Task<IReadOnlyList<string>> RunAsync(CancellationToken cancellationToken)
    {
        var ring = await ReadRingAsync(cancellationToken).ConfigureAwait(false);
        if (await FindMisplacementAsync(ring, cancellationToken).ConfigureAwait(false) is { } misplacement)
        {
            return [misplacement, $"See {ApplicationLayout.Guide}."];
        }

        KeyspaceDescriptor[] missing = [.. layout.DescribeKeyspaces(ring, client).Where(one => IsCreated(one.Name, ring))];
        var problems = new List<string>();
        foreach (var keyspace in used.Names.Except(missing.Select(static one => one.Name)))
        {
            if (await FindProblemAsync(ring, keyspace, cancellationToken).ConfigureAwait(false) is { } problem)
            {
                problems.Add(problem);
            }
        }

        for (var i = 0; i < missing.Length && problems.Count == 0; i++)
        {
            if (await TryCreateAsync(missing[i], cancellationToken).ConfigureAwait(false) is { } refusal)
            {
                problems.Add($"Keyspace '{missing[i].Name}' does not exist, and cannot be created: {refusal.Detail.TrimEnd('.')}.");
            }
        }

        return problems.Count == 0 ? [] : [.. problems, $"An administrator can set the application up with '{layout.CreateCommand}'."];
    }

    private static bool WasDropped(string keyspace, RingSnapshot ring) => ring.DroppedKeyspaces.Any(one => one.Keyspace.Name == keyspace);

    private bool IsCreated(string keyspace, RingSnapshot ring) =>
        createsKeyspaces && used.Names.Contains(keyspace) && !ring.TryGetKeyspace(keyspace, out _) && !WasDropped(keyspace, ring);

    private async Task<RingSnapshot> ReadRingAsync(CancellationToken cancellationToken)
    {
        // Only the listing waits for the first connection, and only the ring is up to date.
        if (await client.ListKeyspacesAsync(cancellationToken).ConfigureAwait(false) is not null
            && await client.GetRingAsync(cancellationToken).ConfigureAwait(false) is { } ring)
        {
            return ring;
        }

        var troubles = (client.Links?.Datacenters ?? [])
            .Select(datacenter => client.Links!.TryGetLink(datacenter, out var link) ? link.Trouble : null).OfType<string>()
            .Distinct();
        var gateways = string.Join(", ", LocalDatacenter.GatewaysOf(client));
        throw new MultiDcRejectedException(
            RejectionReason.Unavailable, string.Join("; ", troubles.Prepend($"no keyspaces were returned by {gateways}")));
    }

    private async Task<string?> FindMisplacementAsync(RingSnapshot ring, CancellationToken cancellationToken)
    {
        if (settings.Options.StartEmpty)
        {
            return null;
        }

        var readable = await ReadableKeys.OfAsync(client, cancellationToken).ConfigureAwait(false);
        try
        {
            var misplacement = new Misplacement(services, settings, used, readable, ring, logger);
            return await misplacement.FindAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (MultiDcException failure)
        {
            throw new MultiDcRejectedException(
                RejectionReason.Unavailable,
                $"the search for the application's data in other keyspaces has failed ({Section}:StartEmpty skips it): {failure.Message}");
        }
    }

    private async Task<string?> FindProblemAsync(RingSnapshot ring, string keyspace, CancellationToken cancellationToken)
    {
        if (!ring.TryGetKeyspace(keyspace, out var found))
        {
            return WasDropped(keyspace, ring)
                ? $"Keyspace '{keyspace}' was dropped, and 'multidc keyspace restore {keyspace}' would bring it back."
                : $"Keyspace '{keyspace}' does not exist.";
        }

        if (found.Purpose == KeyspacePurpose.Membership && used.State.Contains(keyspace))
        {
            var setting = used.Grains.Contains(keyspace) ? "Keyspace" : "ReminderKeyspace";
            return $"Keyspace '{keyspace}' is for membership, so a restore would leave out the state in it. Change {Section}:{setting}.";
        }

        var keys = new ApplicationKeys(layout.Name);
        var key = writes ? keys.Unused : keys.AllClusters;
        try
        {
            // Nothing has this key, so the batch only shows whether the user may write.
            Task check = writes
                ? client.Keyspace(keyspace).BatchAsync([Conditions.Is(key, ulong.MaxValue)], [Do.Delete(key)], cancellationToken)
                : client.Keyspace(keyspace).GetEntryAsync(key, cancellationToken);
            await check.ConfigureAwait(false);
            return null;
        }
        catch (MultiDcRejectedException refusal) when (refusal.Reason == RejectionReason.AccessDenied)
        {
            var user = (await ReadableKeys.OfAsync(client, cancellationToken).ConfigureAwait(false)).User;
            var needed = writes ? $"write '{layout.Prefix}'" : $"read '{key}'";
            var problem = $"User '{user}' has no permission to {needed} in keyspace '{keyspace}'";
            var isExpected = user == layout.Name || (!writes && user == layout.WebUser);
            return isExpected ? $"{problem}." : $"{problem}, so check that the application has the right certificate.";
        }
    }

    private async Task<Rejected?> TryCreateAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        switch (await client.CreateKeyspaceAsync(keyspace, cancellationToken).ConfigureAwait(false))
        {
            case Applied:
                LogCreated(logger, keyspace.Name);
                return null;
            case Rejected { Reason: not (RejectionReason.Unavailable or RejectionReason.Overloaded) } refusal:
                return refusal;
            case var other:
                throw new MultiDcRejectedException(RejectionReason.Unavailable, $"keyspace '{keyspace.Name}' is not created yet: {other}");
        }
    }

    [LoggerMessage(6803, LogLevel.Information, "Keyspace '{Keyspace}' has been created")]
    private static partial void LogCreated(ILogger logger, string keyspace);
}
