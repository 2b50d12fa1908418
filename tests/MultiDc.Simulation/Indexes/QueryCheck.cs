namespace MultiDc.Simulation.Indexes;

/// <summary>Compares all pages of one query with the grains' histories. Create it when the query begins.</summary>
/// <param name="world">The world.</param>
/// <param name="edition">The version that asks.</param>
/// <param name="query">Describes the query.</param>
/// <param name="matches">The values that it asks for.</param>
/// <param name="isDescending">True if the greatest values must come first.</param>
internal sealed class QueryCheck(IndexWorld world, Edition edition, string query, Func<string, bool> matches, bool isDescending)
{
    private readonly int start = world.Ledger.Moment;
    private readonly List<Result> results = [];

    public void Add(string tag, Order state)
    {
        var result = new Result(Array.Find(world.Grains, grain => grain.Tag == tag)!, state, edition.ValueOf(state));
        world.Conversation.Tell($"{query} returns {result}");
        if (result.Value is null || !matches(result.Value))
        {
            Report("ResultsMatch", $"it has returned {result}");
        }

        if (!result.Grain.VersionsSince(start).Exists(version => edition.Read(version.Order)?.ToString() == state.ToString()))
        {
            Report("ResultsWereCurrent", $"it has returned {result}, but the grain was {DescribeHistory(result.Grain)}");
        }

        if (results is [.., var last] && !MayFollow(last, result))
        {
            Report("ResultsAreOrdered", $"it has returned {result} after {last}");
        }

        results.Add(result);
    }

    /// <summary>Call this if the query has ended without an exception.</summary>
    public void End()
    {
        foreach (var grain in world.Grains)
        {
            var versions = grain.VersionsSince(start);
            if (edition.ValueOf(versions[0].Order) is not { } customer || !matches(customer)
                || versions.Exists(version => edition.ValueOf(version.Order) != customer))
            {
                continue;
            }

            world.Counts.Hit(versions.Count > 1 ? "RewrittenGrainFound" : "UnchangedGrainFound");
            if (results.Count(result => result.Grain == grain) is var count and not 1)
            {
                Report("FoundOnce", $"it has returned {grain} {count} times, although it was {DescribeHistory(grain)}");
            }
        }
    }

    private static string OrderedPart(string value) => value[..Math.Min(value.Length, StoredGrain.OrderedBytes)];

    private bool MayFollow(Result last, Result next)
    {
        if (last.Value == next.Value)
        {
            var byTag = string.CompareOrdinal(last.Grain.Tag, next.Grain.Tag);
            return isDescending ? byTag > 0 : byTag < 0;
        }

        var byValue = string.CompareOrdinal(OrderedPart(last.Value!), OrderedPart(next.Value!));
        return isDescending ? byValue >= 0 : byValue <= 0;
    }

    private string DescribeHistory(StoredGrain grain) =>
        string.Join(", then ", grain.VersionsSince(start).Select(static one => $"'{one}'"));

    private void Report(string check, string detail) => world.Violations.Report(check, $"{query} of {edition}: {detail}");

    private sealed record Result(StoredGrain Grain, Order State, string? Value)
    {
        public override string ToString() => $"{Grain} as '{State}'";
    }
}
