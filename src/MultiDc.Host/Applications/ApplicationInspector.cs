using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>Answers the requests of the console's Applications screen.</summary>
internal sealed class ApplicationInspector : IApplicationInspector
{
    private const int MaxApplications = 5;
    private const int MaxMembershipKeyspaces = 16;
    private const int MaxWarnings = 50;
    private const int ListedGrains = 5;

    public Task<FoundApplications> FindAsync(DataReader reader, CancellationToken cancellationToken) =>
        new ApplicationSearch(reader, cancellationToken).FindAsync();

    public async Task<StatusPage> DescribeAsync(DataReader reader, StatusRequest request, CancellationToken cancellationToken)
    {
        if (request.Applications is not { Count: <= MaxApplications } applications || applications.Contains(null))
        {
            throw DataProblemException.Invalid($"name at most {MaxApplications} applications");
        }

        return new(await Task.WhenAll(applications.Select(one => DescribeAsync(reader, one!, cancellationToken))));
    }

    public async Task<GrainPage> LocateAsync(DataReader reader, GrainsRequest request, CancellationToken cancellationToken)
    {
        var records = VisitorRecords.Open(reader, request.Keyspace, request.Application, cancellationToken);
        List<GrainId> grains = request.Grain is null ? await records.ListClaimedAsync(ListedGrains + 1) : [ParseGrain(request.Grain)];
        try
        {
            // The view comes last, so it has the silo of every claim whose lease has not ended.
            var claims = await Task.WhenAll(grains.Take(ListedGrains).Select(records.ReadClaimAsync));
            var writes = await Task.WhenAll(grains.Take(ListedGrains).Select(records.CountWritesAsync));
            var view = await records.ReadViewAsync();
            return new(
                [.. claims.Select((claim, i) => new LocatedGrain($"{grains[i]}", FindOwner(view, claim), writes[i]))],
                HasMore: grains.Count > ListedGrains);
        }
        catch (OrleansException unreadable)
        {
            throw DataProblemException.Invalid(unreadable.Message);
        }
    }

    private static GrainId ParseGrain(string id) => GrainId.TryParse(id, out var grain)
        ? grain
        : throw DataProblemException.Invalid("a grain's id has the form TYPE/KEY, such as cart/ann");

    private static GrainOwner? FindOwner(ApplicationView view, Claim? claim) =>
        claim is not null && view.Silos.TryGetValue(claim.Silo, out var silo)
            ? new(silo.Cluster, view.Statuses.GetValueOrDefault(silo.Id)?.Place?.Datacenter, silo.Address)
            : null;

    private static async Task<ApplicationStatus> DescribeAsync(DataReader reader, ApplicationAddress address, CancellationToken stop)
    {
        string?[] keyspaces = [address.Keyspace, .. (address.MembershipKeyspaces ?? []).Take(MaxMembershipKeyspaces)];
        VisitorRecords[] all = [.. keyspaces.Distinct().Select(one => VisitorRecords.Open(reader, one, address.Name, stop))];
        try
        {
            var facts = await Task.WhenAll(all.Select(static one => one.ReadFactsAsync()));
            var tables = await Task.WhenAll(all.Select(static one => one.ReadMembershipAsync()));
            return Describe(facts, tables.SelectMany(static one => one), reader.Time.GetUtcNow());
        }
        catch (OrleansException unreadable)
        {
            return new(address.Name!, address.Keyspace!, null, false, [], [new(unreadable.Message, null)]);
        }
    }

    private static ApplicationStatus Describe(
        ApplicationFacts[] facts, IEnumerable<KeyValuePair<string, StoredTable>> tables, DateTimeOffset now)
    {
        var home = facts[0];
        var view = home.View;
        var ofDoctor = ApplicationChecks.Of(new SystemFacts { At = now, Applications = facts })
            .Select(static finding => new ApplicationWarning(finding.Text, finding.Remedy));
        var ofSilos = Reachability.FindWarnings(view).Concat(DeployedClasses.FindAllWarnings(view))
            .Select(static text => new ApplicationWarning(text, null));
        var usesGlobalGrains = view.Silos.Count + view.Statuses.Count > 0 || view.Revision > 0;

        // After a move to another keyspace, a cluster's former table may remain. The one with its own keyspace comes last.
        var current = tables.GroupBy(static one => one.Key).ToDictionary(static same => same.Key, static same => same.Last().Value);
        return new(
            home.Name, home.Keyspace.Name, usesGlobalGrains ? view.Settings.DescribeMode() : null, home.HasStreams,
            ClusterPlaces.Of(view, current), [.. ofDoctor.Concat(ofSilos).Take(MaxWarnings)]);
    }
}
