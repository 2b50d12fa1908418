using MultiDc.OrleansProviders;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Simulation.GlobalGrains;

namespace MultiDc.Simulation.Deadlines;

/// <summary>What a handler does.</summary>
internal enum Style
{
    /// <summary>It changes the state with <see cref="DueDeadline.Done"/>, without looking at it.</summary>
    Done,

    /// <summary>It makes a plain write, unless its memory shows that the work is done.</summary>
    PlainWrite,

    OnlyReturns,
}

/// <summary>One request to set or cancel a deadline.</summary>
internal sealed class Request(int number, GrainId grain, string name)
{
    public int Number => number;

    public GrainId Grain => grain;

    public string Name => name;

    /// <summary>Null cancels. It is unique, so that it identifies the request in a handler.</summary>
    public DateTimeOffset? Time { get; init; }

    public Style Style { get; init; }

    /// <summary>Until then, the handler throws, or hangs.</summary>
    public TimeSpan FailsUntil { get; set; }

    public bool Hangs { get; init; }

    /// <summary>A later request that the grain has seen acknowledged.</summary>
    public Request? EndedBy { get; set; }

    /// <summary>The true time at which its handler first began.</summary>
    public DateTimeOffset? BeganAt { get; set; }

    public bool HasReturned { get; set; }

    public override string ToString() => $"request {number} for '{name}' of {grain} at {Time:HH:mm:ss.fff}";
}

/// <summary>The state of a grain, as numbers of requests.</summary>
/// <param name="Stored">All requests that have changed it.</param>
/// <param name="Open">The request that each deadline is waiting for.</param>
/// <param name="Handled">Those whose handlers have changed it.</param>
internal sealed record OrderState(List<int> Stored, Dictionary<string, int> Open, List<int> Handled);

/// <summary>Judges deadlines by the requests, the calls of handlers and the stored states. It never reads the product's keys.</summary>
internal sealed class DeadlineLedger(DeadlineWorld world)
{
    private readonly Dictionary<int, Request> all = [];
    private readonly Dictionary<DateTimeOffset, Request> byTime = [];
    private readonly List<Request> begun = [];

    public static string StateKeyOf(GrainId grain) => GrainWorld.Keys.State(grain, "state");

    public Request NewCancellation(GrainId grain, string name) => Add(new(world.NextNumber(), grain, name));

    public Request NewDeadline(GrainId grain, string name, TimeSpan delay, Style style, bool hangs = false)
    {
        var due = DateTimeOffset.FromUnixTimeMilliseconds((world.Clock.GetUtcNow() + delay).ToUnixTimeMilliseconds());
        while (byTime.ContainsKey(due))
        {
            due = due.AddMilliseconds(1);
        }

        return byTime[due] = Add(new(world.NextNumber(), grain, name) { Time = due.AddTicks(-1), Style = style, Hangs = hangs });
    }

    /// <summary>The order of these calls is the order of the requests.</summary>
    public void OnChange(Request request) => begun.Add(request);

    public void OnAcknowledged(Request request)
    {
        world.Note(request.Time is null ? "Cancelled" : "Set", request);
        foreach (var earlier in begun.TakeWhile(one => one != request).Where(one => one.Grain == request.Grain && one.Name == request.Name))
        {
            earlier.EndedBy ??= request;
        }
    }

    public Request OnHandlerBegins(DueDeadline due, DeadlineSilo silo)
    {
        var request = byTime[due.DueAt];
        world.Note(request.BeganAt is null ? "Ran" : "RanAgain", request, silo);
        request.BeganAt ??= world.Clock.GetUtcNow();
        if (silo.Clock.GetUtcNow() < request.Time)
        {
            world.Report("NeverEarly", $"{request} runs at {silo.Clock.GetUtcNow():HH:mm:ss.fff} by the clock of {silo}");
        }

        if (request.EndedBy is { } later)
        {
            world.Report("NotAfterCancellation", $"{request} runs in {silo}, although {later} was acknowledged");
        }

        return request;
    }

    /// <summary>A deadline that a stored state is waiting for. Null if there is none.</summary>
    public Request? FindOpen() => all.Values.Select(static one => one.Grain).Distinct().SelectMany(grain => StateOf(grain).Open.Values)
        .Select(number => all[number]).FirstOrDefault(static one => one is not { Style: Style.OnlyReturns, HasReturned: true });

    public void CheckStates()
    {
        foreach (var requests in all.Values.GroupBy(static one => one.Grain))
        {
            var state = StateOf(requests.Key);
            if (requests.FirstOrDefault(one => one.BeganAt is not null && !state.Stored.Contains(one.Number)) is { } phantom)
            {
                world.Report("AtomicWithState", $"{phantom} has run, but its change of the state was never stored");
            }

            if (requests.FirstOrDefault(one => state.Handled.Count(number => number == one.Number) > 1) is { } twice)
            {
                world.Report("ExactlyOnce", $"the handler of {twice} has changed the state twice");
            }
        }
    }

    private Request Add(Request request) => all[request.Number] = request;

    private OrderState StateOf(GrainId grain) =>
        world.Store.Find(StateKeyOf(grain)) is { } entry ? StoredValue.JsonOf<OrderState>(entry) : new([], [], []);
}

internal sealed class HandlerException() : Exception("the handler has failed");
