namespace MultiDc.Trials.Drills.Shop;

/// <summary>How one fault affected the customers of one shop.</summary>
/// <param name="Shop">The shop.</param>
/// <param name="Before">The longest time without a successful change through the shop, in the ten seconds before the fault.</param>
/// <param name="Pause">The same during the fault.</param>
/// <param name="HealingPause">The same in the ten seconds after healing.</param>
/// <param name="SlowestRequest">
/// The longest time that a customer of the shop waited for a decision during the fault, over all attempts.
/// </param>
/// <param name="Retried">The number of requests that needed several attempts during the fault.</param>
/// <param name="Left">The time from the fault until the shop used another datacenter. Null if it never did.</param>
/// <param name="Returned">
/// The time from healing until the shop used its own datacenter again. Zero if it did so earlier. Null if it did not.
/// </param>
internal sealed record ShopFaultFigures(string Shop, TimeSpan Before, TimeSpan Pause, TimeSpan HealingPause, TimeSpan SlowestRequest, int Retried, TimeSpan? Left, TimeSpan? Returned);

/// <summary>Computes figures from what customers saw.</summary>
internal sealed class ShopFigures(IReadOnlyList<ShopEvent> events)
{
    /// <summary>Pauses within this time after healing count as its consequences.</summary>
    public static readonly TimeSpan HealingLength = TimeSpan.FromSeconds(10);

    public int Answers => events.Count(static each => each.Kind == ShopEventKind.Answer);

    /// <summary>The slowest requests, with the result of each attempt.</summary>
    public IEnumerable<string> Slowest(int count) => events.Where(static each => each.Kind == ShopEventKind.Request).OrderByDescending(static each => each.End - each.Start).Take(count)
        .Select(request => $"{request.Path} of a customer of {request.Shop} at {Span(request.Start).TotalSeconds:0.0} s, {Span(request.End - request.Start).TotalSeconds:0.00} s: "
            + string.Join("; ", events.Where(each => each.Kind == ShopEventKind.Answer && each.Path == request.Path && each.Start >= request.Start && each.End <= request.End)
                .Select(each => $"{each.Shop} {each.Status} after {Span(each.End - each.Start).TotalSeconds:0.00} s{(each.Detail.Length > 0 ? $" ({each.Detail})" : "")}")));

    /// <summary>The number of missing answers and 503 answers.</summary>
    public int Failures => events.Count(static each => each is { Kind: ShopEventKind.Answer, Status: 0 or 503 });

    public ShopFaultFigures Of(string shop, MadeFault fault)
    {
        var healing = HealingLength.Ticks * 100;
        var answers = events.Where(each => each is { Kind: ShopEventKind.Answer, IsChange: true, Status: 200 } && each.Shop == shop).Select(static each => each.End).Order().ToArray();
        var requests = events.Where(each => each.Kind == ShopEventKind.Request && each.Shop == shop && each.End > fault.BeganAt && each.Start <= fault.HealedAt).ToArray();
        var talks = events.Where(each => each.Kind == ShopEventKind.TalksTo && each.Shop == shop).OrderBy(static each => each.End).ToArray();
        var left = Array.Find(talks, each => each.End > fault.BeganAt && each.End <= fault.HealedAt && each.Detail != shop);
        var returned = left is null ? null : Array.Find(talks, each => each.End > left.End && each.Detail == shop);
        return new(
            shop,
            Longest(answers, fault.BeganAt - healing, fault.BeganAt),
            Longest(answers, fault.BeganAt, fault.HealedAt),
            Longest(answers, fault.HealedAt, fault.HealedAt + healing),
            Span(requests.Select(static each => each.End - each.Start).DefaultIfEmpty(0).Max()),
            requests.Count(static each => each.Detail != "1"),
            left is null ? null : Span(left.End - fault.BeganAt),
            returned is null ? null : Span(Math.Max(0, returned.End - fault.HealedAt)));
    }

    private static TimeSpan Longest(long[] answers, long from, long to) => Span(Pauses.Longest(answers, from, to));

    private static TimeSpan Span(long nanoseconds) => TimeSpan.FromMicroseconds(nanoseconds / 1_000);
}
