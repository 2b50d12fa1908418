namespace MultiDc.Web.Console.Data;

/// <summary>Reads an application's Orleans streams. Only <c>multidc run</c> has one: this package does not know the records.</summary>
internal interface IStreamCatalog
{
    Task<StreamPage> ListAsync(DataReader reader, StreamsRequest request, CancellationToken cancellationToken);

    Task<SubscriptionPage> ListSubscriptionsAsync(DataReader reader, StreamsRequest request, CancellationToken cancellationToken);

    Task<ParkedPage> ListParkedAsync(DataReader reader, StreamsRequest request, CancellationToken cancellationToken);
}

internal sealed record StreamsRequest(string? Keyspace, string? Application, string? Stream, string? After, bool Behind, bool Local)
    : IReadRequest;

internal sealed record StreamPage(IReadOnlyList<ShownStream> Streams, string? Next);

internal sealed record SubscriptionPage(IReadOnlyList<ShownSubscription> Subscriptions, string? Next);

internal sealed record ParkedPage(IReadOnlyList<ShownParkedEvent> Events, string? Next);

// These three are also the JSON output of 'multidc streams'.
internal sealed record ShownStream(
    string Stream, long Events, long Bytes, int Subscriptions, int Absent, long Backlog, double LagSeconds, long Parked);

internal sealed record ShownSubscription(
    string Subscription, string Consumer, string Kind, string? Cluster, bool IsAbsent, long Backlog, double LagSeconds, long Parked);

internal sealed record ShownParkedEvent(
    string Stream, string Token, string Subscription, string Consumer, DateTimeOffset ParkedAt, string Error,
    string EventType, string Content);
