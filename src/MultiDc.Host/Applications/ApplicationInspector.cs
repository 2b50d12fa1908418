using System.Text;
using MultiDc.Client;
using MultiDc.Host.Doctor;
using MultiDc.OrleansProviders.Clustering;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using MultiDc.OrleansProviders.Queries.Core;
using MultiDc.OrleansProviders.Queries.Operations;
using MultiDc.OrleansProviders.Shared;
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

    // A deadline can be this late after a failover.
    private static readonly TimeSpan ToleratedDelay = TimeSpan.FromMinutes(1);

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
        var names = await records.ReadNamesAsync();
        var tags = request.Grain is null ? await records.ListClaimedAsync(ExaminedGrains) : names.Read(request.Grain);
        try
        {
            // The view comes last, so it has the silo of every claim whose lease has not ended.
            var claims = await Task.WhenAll(tags.Select(records.ReadClaimAsync));
            var view = await records.ReadViewAsync();
            var listed = tags.Select((tag, i) => (Tag: tag, Owner: FindOwner(view, claims[i])))
                .OrderBy(static grain => grain.Owner is null).Take(ListedGrains);
            var located = await Task.WhenAll(listed.Select(async grain =>
            {
                var writes = (await records.States.ListAsync(grain.Tag)).Sum(static state => (long)state.Entry.Version);
                return new LocatedGrain(names.Show(grain.Tag).Text, grain.Owner, writes, grain.Tag, names.ShowAsInteger(grain.Tag));
            }));

            // Of the grains that a typed ID can mean, only those that exist are of interest.
            var existing = Array.FindAll(located, static grain => grain.Owner is not null || grain.Writes > 0);
            return new(request.Grain is null ? located : existing, HasMore: tags.Length > ListedGrains);
        }
        catch (OrleansException unreadable)
        {
            throw DataProblemException.Invalid(unreadable.Message);
        }
    }

    public async Task<StatePage> ListStatesAsync(DataReader reader, StatesRequest request, CancellationToken cancellationToken)
    {
        var records = VisitorRecords.Open(reader, request.Keyspace, request.Application, cancellationToken);
        if (request.After is not null && !StateKey.IsTag(request.After))
        {
            throw DataProblemException.Invalid("'after' is not the 'next' of a page");
        }

        var names = await records.ReadNamesAsync();
        var grains = request.Type is { } id && (id.Contains('/') || ApplicationKeys.IsShortened(id))
            ? await FindStoredAsync(records, names.Read(id))
            : await records.Inspector.ListGrainsAsync(ParseType(request.Type), request.After, cancellationToken)
                .Take(StoredGrainsOfPage + 1).ToListAsync(cancellationToken);
        var rows = grains.Take(StoredGrainsOfPage).Select(grain => new StoredGrainRow(
            names.Show(grain.Tag), grain.IsShortened, [.. grain.States.Select(ShowName)], grain.Tag, names.ShowAsInteger(grain.Tag)));
        return new([.. rows], grains.Count > StoredGrainsOfPage ? grains[StoredGrainsOfPage - 1].Tag : null);
    }

    public async Task<GrainStates> ReadStateAsync(DataReader reader, StateRequest request, CancellationToken cancellationToken)
    {
        var states = VisitorRecords.Open(reader, request.Keyspace, request.Application, cancellationToken).States;
        if (request.Tag is null || !StateKey.IsTag(request.Tag))
        {
            throw DataProblemException.Invalid("'tag' is not the 'tag' of a grain");
        }

        var name = request.State is null ? null : Encoding.UTF8.GetString(GivenBytes.ToKey(request.State));
        var listed = await states.ListAsync(request.Tag, name);
        var wanted = listed.Find(state => name is null || state.Name == name);
        try
        {
            return new([.. listed.Select(static state => ShowName(state.Name))], wanted is null ? null : await states.ReadAsync(wanted));
        }
        catch (OrleansException unreadable)
        {
            throw DataProblemException.Invalid(unreadable.Message);
        }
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

    private static ShownBytes ShowName(string state) => ShownBytes.Of(Encoding.UTF8.GetBytes(state));

    private static async Task<List<InspectedGrain>> FindStoredAsync(VisitorRecords records, string[] tags)
    {
        var grains = await Task.WhenAll(tags.Select(async tag =>
            new InspectedGrain(tag, (await records.States.ListAsync(tag)).ConvertAll(static state => state.Name))));
        return [.. grains.Where(static grain => grain.States.Count > 0)];
    }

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
            var now = reader.Time.GetUtcNow();
            return Describe([ofHome, .. ofOthers.OfType<Contents>()], [.. silent, .. await FindOverdueAsync(home, address, now)], now);
        }
        catch (OrleansException unreadable)
        {
            return Unreadable(address, unreadable.Message);
        }
    }

    private static async Task<ApplicationWarning[]> FindOverdueAsync(VisitorRecords home, ApplicationAddress address, DateTimeOffset now)
    {
        if (await home.FindOverdueAsync(now - ToleratedDelay) is not { } oldest)
        {
            return [];
        }

        var grain = (await home.ReadNamesAsync()).Show(ApplicationKeys.TagOf(oldest.GrainId)).Text;
        var minutes = (now.ToUnixTimeMilliseconds() - oldest.At) / TimeSpan.MillisecondsPerMinute;
        return
        [
            new(
                $"the oldest overdue deadline is {Shown.Quoted(oldest.Name)} of {grain}, which is {Counted.Of(minutes, "minute")} late",
                $"multidc grains deadlines {address.Name} --keyspace {address.Keyspace} --overdue"),
        ];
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

    private static ApplicationStatus Describe(Contents[] keyspaces, IEnumerable<ApplicationWarning> found, DateTimeOffset now)
    {
        var home = keyspaces[0].Facts;
        var view = home.View;
        var facts = new SystemFacts { At = now, Applications = [.. keyspaces.Select(static one => one.Facts)] };
        var ofDoctor = ApplicationChecks.Of(facts).Select(static finding => new ApplicationWarning(finding.Text, finding.Remedy));
        var ofSilos = Reachability.FindWarnings(view).Concat(DeployedClasses.FindAllWarnings(view))
            .Select(static text => new ApplicationWarning(text, null));
        var usesGlobalGrains = view.Silos.Count + view.Statuses.Count > 0 || view.Revision > 0;

        // After membership has moved to a keyspace of its own, a cluster's former table may remain.
        var tables = keyspaces.OrderBy(static one => one.Facts.Keyspace.Purpose == KeyspacePurpose.Membership)
            .SelectMany(static one => one.Tables).GroupBy(static one => one.Key)
            .ToDictionary(static same => same.Key, static same => same.Last().Value);
        return new(
            home.Name, home.Keyspace.Name, usesGlobalGrains ? view.Settings.DescribeMode() : null, home.HasStreams,
            ClusterPlaces.Of(view, tables), [.. found.Concat(ofDoctor).Concat(ofSilos).Take(MaxWarnings)]);
    }

    private sealed record Contents(ApplicationFacts Facts, Dictionary<string, StoredTable> Tables);
}
