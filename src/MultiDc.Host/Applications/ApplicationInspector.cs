using System.Text;
using MultiDc.Client;
using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.Ring;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Applications;

/// <summary>Answers the requests of the console's Applications screen.</summary>
internal sealed class ApplicationInspector : IApplicationInspector
{
    private const int MaxApplications = 5;
    private const int MaxMembershipKeyspaces = 16;
    private const int MaxWarnings = 50;
    private const int ListedGrains = 5;
    private const int StoredGrainsOfPage = 20;
    private const int MaxTypeBytes = 600;

    // The claims of a lost cluster remain for some minutes, and should not hide the active grains.
    private const int ExaminedGrains = 20;

    public Task<FoundApplications> FindAsync(DataReader reader, CancellationToken cancellationToken) =>
        new ApplicationSearch(reader, cancellationToken).FindAsync();

    public async Task<StatusPage> DescribeAsync(DataReader reader, StatusRequest request, CancellationToken cancellationToken)
    {
        if (request.Applications is not { Count: <= MaxApplications } applications || applications.Contains(null))
        {
            throw DataProblemException.Invalid($"name at most {MaxApplications} applications");
        }

        return new(await Task.WhenAll(applications.Select(async application =>
        {
            try
            {
                return await DescribeAsync(reader, application!, cancellationToken);
            }
            catch (MultiDcUnavailableException) when (applications.Count > 1)
            {
                return Unreadable(application!, $"keyspace {application!.Keyspace} does not answer");
            }
        })));
    }

    public async Task<GrainPage> LocateAsync(DataReader reader, GrainsRequest request, CancellationToken cancellationToken)
    {
        var records = VisitorRecords.Open(reader, request.Keyspace, request.Application, cancellationToken);
        List<GrainId> grains = request.Grain is null ? await records.ListClaimedAsync(ExaminedGrains) : [ParseGrain(request.Grain)];
        try
        {
            // The view comes last, so it has the silo of every claim whose lease has not ended.
            var claims = await Task.WhenAll(grains.Select(records.ReadClaimAsync));
            var view = await records.ReadViewAsync();
            var listed = grains.Select((id, i) => (Id: id, Owner: FindOwner(view, claims[i])))
                .OrderBy(static grain => grain.Owner is null).Take(ListedGrains);
            var located = await Task.WhenAll(
                listed.Select(async grain => new LocatedGrain($"{grain.Id}", grain.Owner, await records.CountWritesAsync(grain.Id))));
            return new(located, HasMore: grains.Count > ListedGrains);
        }
        catch (OrleansException unreadable)
        {
            throw DataProblemException.Invalid(unreadable.Message);
        }
    }

    public async Task<StatePage> ListStatesAsync(DataReader reader, StatesRequest request, CancellationToken cancellationToken)
    {
        var inspector = VisitorRecords.Open(reader, request.Keyspace, request.Application, cancellationToken).Inspector;
        if (request.After is not null && !StateKey.IsTag(request.After))
        {
            throw DataProblemException.Invalid("'after' is not the 'next' of a page");
        }

        var grains = await inspector.ListGrainsAsync(ParseType(request.Type), request.After, cancellationToken)
            .Take(StoredGrainsOfPage + 1).ToListAsync(cancellationToken);
        var rows = grains.Take(StoredGrainsOfPage).Select(static grain => new StoredGrainRow(
            ShownBytes.Of(grain.Id), grain.IsShortened,
            [.. grain.States.Select(static name => ShownBytes.Of(Encoding.UTF8.GetBytes(name)))]));
        return new([.. rows], grains.Count > StoredGrainsOfPage ? grains[StoredGrainsOfPage - 1].Tag : null);
    }

    public async Task<IndexPage> ListIndexesAsync(DataReader reader, IndexesRequest request, CancellationToken cancellationToken)
    {
        var inspector = VisitorRecords.Open(reader, request.Keyspace, request.Application, cancellationToken).Inspector;
        List<IndexRow> rows = [];
        foreach (var index in await inspector.ListIndexesAsync(cancellationToken))
        {
            var entries = await inspector.CountEntriesAsync(index.Id, cancellationToken);
            rows.Add(new(
                index.Id, index.StateName, index.Shards, index.CompleteShards, index.StatesDone, entries, index.Marks, index.Worker?.Silo,
                index.Problem));
        }

        return new(rows, VisitorKeyspace.CountLimit);
    }

    private static GrainType? ParseType(string? type)
    {
        if (type is null)
        {
            return null;
        }

        return Encoding.UTF8.GetByteCount(type) is > 0 and <= MaxTypeBytes
            ? GrainType.Create(type)
            : throw DataProblemException.Invalid($"a grain type has 1 to {MaxTypeBytes} bytes");
    }

    private static GrainId ParseGrain(string id) => GrainId.TryParse(id, out var grain)
        ? grain
        : throw DataProblemException.Invalid("a grain's id has the form TYPE/KEY, such as cart/ann");

    private static GrainOwner? FindOwner(ApplicationView view, Claim? claim) =>
        claim is not null && view.Silos.TryGetValue(claim.Silo, out var silo)
            ? new(silo.Cluster, view.Statuses.GetValueOrDefault(silo.Id)?.Place?.Datacenter, silo.Address)
            : null;

    private static ApplicationStatus Unreadable(ApplicationAddress address, string reason) =>
        new(address.Name!, address.Keyspace!, null, false, [], [new(reason, null)]);

    private static async Task<ApplicationStatus> DescribeAsync(DataReader reader, ApplicationAddress address, CancellationToken stop)
    {
        var home = VisitorRecords.Open(reader, address.Keyspace, address.Name, stop);
        VisitorRecords[] others =
        [
            .. (address.MembershipKeyspaces ?? []).Take(MaxMembershipKeyspaces).Except([address.Keyspace])
                .Select(keyspace => VisitorRecords.Open(reader, keyspace, address.Name, stop)),
        ];
        try
        {
            var ofHome = await ReadAsync(home);
            var ofOthers = await Task.WhenAll(others.Select(TryReadAsync));
            var silent = others.Where((_, i) => ofOthers[i] is null).Select(static one =>
                new ApplicationWarning($"keyspace {one.KeyspaceName} does not answer, so lost clusters may be missing here", null));
            return Describe([ofHome, .. ofOthers.OfType<Contents>()], silent, reader.Time.GetUtcNow());
        }
        catch (OrleansException unreadable)
        {
            return Unreadable(address, unreadable.Message);
        }
    }

    private static async Task<Contents> ReadAsync(VisitorRecords records) =>
        new(await records.ReadFactsAsync(), await records.ReadMembershipAsync());

    // A cluster's membership may be stored only in the datacenter whose failure the visitor wants to see.
    private static async Task<Contents?> TryReadAsync(VisitorRecords records)
    {
        try
        {
            return await ReadAsync(records);
        }
        catch (MultiDcUnavailableException)
        {
            return null;
        }
    }

    private static ApplicationStatus Describe(Contents[] keyspaces, IEnumerable<ApplicationWarning> silent, DateTimeOffset now)
    {
        var home = keyspaces[0].Facts;
        var view = home.View;
        var facts = new SystemFacts { At = now, Applications = [.. keyspaces.Select(static one => one.Facts)] };
        var ofDoctor = ApplicationChecks.OfSome(facts).Select(static finding => new ApplicationWarning(finding.Text, finding.Remedy));
        var ofSilos = Reachability.FindWarnings(view).Concat(DeployedClasses.FindAllWarnings(view))
            .Select(static text => new ApplicationWarning(text, null));
        var usesGlobalGrains = view.Silos.Count + view.Statuses.Count > 0 || view.Revision > 0;

        // After membership has moved to a keyspace of its own, a cluster's former table may remain.
        var tables = keyspaces.OrderBy(static one => one.Facts.Keyspace.Purpose == KeyspacePurpose.Membership)
            .SelectMany(static one => one.Tables).GroupBy(static one => one.Key)
            .ToDictionary(static same => same.Key, static same => same.Last().Value);
        return new(
            home.Name, home.Keyspace.Name, usesGlobalGrains ? view.Settings.DescribeMode() : null, home.HasStreams,
            ClusterPlaces.Of(view, tables), [.. silent.Concat(ofDoctor).Concat(ofSilos).Take(MaxWarnings)]);
    }

    private sealed record Contents(ApplicationFacts Facts, Dictionary<string, StoredTable> Tables);
}
