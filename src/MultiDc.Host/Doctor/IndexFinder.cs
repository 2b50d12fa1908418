using MultiDc.Client;
using MultiDc.OrleansProviders.Queries.Operations;

namespace MultiDc.Host.Doctor;

/// <summary>A grain index, observed for long enough to judge it. Its marks are counted only until there are too many.</summary>
internal sealed record IndexFacts(string Application, string Keyspace, IndexObservation Observed);

/// <summary>The indexes that were found, and the applications whose indexes could not be read.</summary>
internal sealed record IndexSurvey(IReadOnlyList<IndexFacts> Found, IReadOnlyList<Unchecked> Unchecked);

/// <summary>Observes the grain indexes of applications. This takes several seconds only if an index does not look healthy.</summary>
/// <param name="client">The client.</param>
/// <param name="limit">The time limit of a question.</param>
/// <param name="time">The clock.</param>
internal sealed class IndexFinder(IMultiDcClient client, TimeSpan limit, TimeProvider time)
{
    private const int ApplicationsAtOnce = 16;

    public async Task<IndexSurvey> FindAsync(IEnumerable<ApplicationFacts> applications, CancellationToken cancellationToken)
    {
        List<IndexSurvey> surveys = [];
        foreach (var some in applications.Chunk(ApplicationsAtOnce))
        {
            surveys.AddRange(await Task.WhenAll(some.Select(one => FindAsync(one.Name, one.Keyspace.Name, cancellationToken))));
        }

        return new([.. surveys.SelectMany(static one => one.Found)], [.. surveys.SelectMany(static one => one.Unchecked)]);
    }

    private async Task<IndexSurvey> FindAsync(string application, string keyspace, CancellationToken cancellationToken)
    {
        var longest = limit + IndexObservation.LongestPause + IndexObservation.LongestHandover;
        using var timeout = new CancellationTokenSource(longest, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        var source = new ClientKeyspace(client.Keyspace(keyspace), ClientKeyspace.EnoughMarks);
        var inspector = new GrainInspector(source, new(application), time);
        try
        {
            var observed = await inspector.ObserveIndexesAsync(static one => one.Health != IndexHealth.Undecided, stop.Token);
            return new(observed.ConvertAll(one => new IndexFacts(application, keyspace, one)), []);
        }
        catch (Exception exception) when (!cancellationToken.IsCancellationRequested)
        {
            var reason = timeout.IsCancellationRequested ? $"no answer within {longest.TotalSeconds:0.###} s" : exception.Message;
            return new([], [new(Check.Indexes, $"application {application} in keyspace {keyspace}: {reason}")]);
        }
    }
}
