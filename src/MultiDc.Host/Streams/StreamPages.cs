using System.Text;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Operations;
using MultiDc.Web.Console.Data;

namespace MultiDc.Host.Streams;

/// <summary>Reads the pages that the commands and the console show. Each has at most <paramref name="limit"/> rows.</summary>
internal sealed class StreamPages(StreamInspector inspector, int limit)
{
    /// <summary>A page also ends when the search has read this many streams and subscriptions.</summary>
    public long MaxExamined { get; init; } = long.MaxValue;

    /// <summary>Decides how the keys of consumers are shown.</summary>
    public GrainKeyTypes KeyTypes { get; init; } = GrainKeyTypes.Unknown;

    /// <summary>A consumer as TYPE:KEY, with its key as the application writes it.</summary>
    public static string ShowConsumer(string consumer, GrainKeyTypes keyTypes)
    {
        // Escaping changes neither numbers nor GUIDs, so the escaped key can be converted as it is.
        if (consumer.Split(':') is not [var type, var key] || keyTypes.TypeOf(GrainType.Create(type)) is not { } keyType)
        {
            return consumer;
        }

        var shown = Encoding.UTF8.GetString(GrainKeyTypes.Format(GrainId.Create(type, key), keyType));
        return $"{type}:{shown[(type.Length + 1)..]}";
    }

    public static ShownParkedEvent Show(ParkedSummary parked, GrainKeyTypes keyTypes)
    {
        var one = parked.Header;
        return new(
            one.Stream, $"{one.Position}", $"{one.Subscription}", ShowConsumer(one.Consumer, keyTypes),
            DateTimeOffset.FromUnixTimeMilliseconds(one.At), one.Error, parked.Type, parked.Content);
    }

    public async Task<StreamPage> ListAsync(StreamName? after, bool onlyBehind)
    {
        var rows = new List<ShownStream>();
        var slowest = new List<SubscriptionSummary?>();
        var examined = 0L;
        string? previous = null;
        string? next = null;
        await foreach (var one in inspector.ListAsync(after))
        {
            var isWanted = !onlyBehind || one.IsBehind;
            if ((isWanted && rows.Count == limit) || examined >= MaxExamined)
            {
                next = previous;
                break;
            }

            examined += 1 + one.Subscriptions.Count;
            previous = one.Name.Text;
            if (isWanted)
            {
                var backlog = one.Slowest?.Backlog ?? 0;
                slowest.Add(backlog > 0 ? one.Slowest : null);
                rows.Add(new(
                    one.Name.Text, one.RetainedEvents, one.RetainedBytes, one.Subscriptions.Count, one.Absent, backlog, 0, one.Parked));
            }
        }

        var lags = await inspector.MeasureLagsAsync(slowest);
        return new([.. rows.Zip(lags, static (row, lag) => row with { LagSeconds = lag.TotalSeconds })], next);
    }

    /// <summary>Null if the stream does not exist.</summary>
    public async Task<SubscriptionPage?> ListSubscriptionsAsync(StreamName stream, string? after, bool onlyBehind)
    {
        if (await inspector.FindAsync(stream) is not { } summary)
        {
            return null;
        }

        var wanted = summary.Subscriptions
            .FindAll(one => (!onlyBehind || one.IsBehind) && string.CompareOrdinal($"{one.Subscriber.Id}", after) > 0);
        ShownSubscription[] rows = [.. wanted.Zip(await inspector.MeasureLagsAsync(wanted.Take(limit)), Show)];
        return new(rows, wanted.Count > limit ? rows[^1].Subscription : null);
    }

    public async Task<ParkedPage> ListParkedAsync(StreamName? stream, Guid? subscription, string? after)
    {
        var found = await inspector.ListParkedAsync(stream, subscription, after).Take(limit + 1).ToListAsync();
        ShownParkedEvent[] rows = [.. found.Take(limit).Select(one => Show(one, KeyTypes))];
        return new(rows, found.Count > limit ? inspector.KeyOf(found[limit - 1].Header) : null);
    }

    private ShownSubscription Show(SubscriptionSummary one, TimeSpan lag) => new(
        $"{one.Subscriber.Id}", ShowConsumer(one.Subscriber.Consumer, KeyTypes), one.Kind, one.Subscriber.Cluster, one.Record.IsAbsent,
        one.Backlog, lag.TotalSeconds, one.Parked);
}
