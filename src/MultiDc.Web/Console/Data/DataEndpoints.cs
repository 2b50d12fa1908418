using System.Diagnostics.Metrics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Routing.Links;
using MultiDc.Web.Access;

namespace MultiDc.Web.Console.Data;

/// <summary>The routes of the data browser. Keys are in the bodies of requests, because proxies and browsers keep addresses.</summary>
internal sealed class DataEndpoints(IServiceProvider silo, WebDoor door, IServiceCatalog? catalog, CancellationToken[] endings)
{
    private const int MaxRequestBytes = 16 * 1024;

    // For a whole request, with its wait for a turn. Without a majority, the first shard ends it sooner.
    private static readonly TimeSpan LongestRead = TimeSpan.FromSeconds(20);

    private readonly DataLimits limits = new(silo.GetService<IMeterFactory>());

    private delegate Task Reading(HttpContext context, DataReader reader, CancellationToken cancellationToken);

    /// <param name="console">The console's routes.</param>
    /// <param name="silo">The services of the silo.</param>
    /// <param name="door">Knows who may read.</param>
    /// <param name="guard">Lets only those in who may see the page.</param>
    /// <param name="endings">End all requests.</param>
    public static void Map(
        IEndpointRouteBuilder console, IServiceProvider silo, WebDoor door, Func<RequestDelegate, RequestDelegate> guard,
        CancellationToken[] endings)
    {
        var data = new DataEndpoints(silo, door, console.ServiceProvider.GetService<IServiceCatalog>(), endings);
        var json = DataJson.Default;
        console.MapGet("/api/me", guard(data.DescribeVisitorAsync));
        console.MapGet("/api/data/keyspaces", Serve(
            static (context, reader, _) => DataJson.AnswerAsync(context, reader.ListKeyspaces(), DataJson.Default.ReadableKeyspaces)));
        console.MapPost("/api/data/keys", Serve(data.Read(json.DataRequest, KeyListing.ListAsync, json.KeyPage)));
        console.MapPost("/api/data/value", Serve(data.Read(json.DataRequest, ShowValueAsync, json.ValueAnswer)));
        console.MapPost("/api/data/download", Serve(data.Download(json.DataRequest, ReadValueAsync)));
        console.MapPost("/api/data/changes", Serve(data.StreamAsync));
        console.MapPost("/api/data/locks", Serve(data.Read(json.LocksRequest, LockListing.ListAsync, json.LockPage)));
        console.MapPost("/api/data/grains", Serve(data.Read(json.LocksRequest, ListApplicationsAsync, json.ApplicationPage)));
        console.MapPost("/api/services", Serve(data.Read(json.ServicesRequest, data.ListServicesAsync, json.ServicePage)));
        console.MapPost("/api/services/instances", Serve(data.Read(json.ServicesRequest, data.ListInstancesAsync, json.InstancePage)));
        console.MapPost("/api/applications", Serve(data.Read(json.DataRequest, FindApplicationsAsync, json.FoundApplications)));
        if (console.ServiceProvider.GetService<IApplicationInspector>() is { } inspector)
        {
            console.MapPost("/api/applications/status", Serve(data.Read(json.StatusRequest, inspector.DescribeAsync, json.StatusPage)));
            console.MapPost("/api/applications/grains", Serve(data.Read(json.GrainsRequest, inspector.LocateAsync, json.GrainPage)));
            console.MapPost("/api/applications/states", Serve(data.Read(json.StatesRequest, inspector.ListStatesAsync, json.StatePage)));
            console.MapPost("/api/applications/state", Serve(data.Read(json.StateRequest, ShowStateAsync, json.StateAnswer)));
            console.MapPost("/api/applications/state/download", Serve(data.Download(json.StateRequest, ReadStateAsync)));
            console.MapPost("/api/applications/indexes", Serve(data.Read(json.IndexesRequest, inspector.ListIndexesAsync, json.IndexPage)));

            async Task<StateAnswer> ShowStateAsync(DataReader reader, StateRequest request, CancellationToken stop)
            {
                var (names, state) = await inspector.ReadStateAsync(reader, request, stop);
                return new(names, state is null ? null : ShownState.Of(state));
            }

            async Task<ReadOnlyMemory<byte>> ReadStateAsync(DataReader reader, StateRequest request, CancellationToken stop) =>
                ((await inspector.ReadStateAsync(reader, request, stop)).State ?? throw DataProblemException.Absent()).Content;
        }

        if (console.ServiceProvider.GetService<IStreamCatalog>() is { } streams)
        {
            var requests = json.StreamsRequest;
            console.MapPost("/api/data/streams", Serve(data.Read(requests, streams.ListAsync, json.StreamPage)));
            console.MapPost("/api/data/subscriptions", Serve(data.Read(requests, streams.ListSubscriptionsAsync, json.SubscriptionPage)));
            console.MapPost("/api/data/parked", Serve(data.Read(requests, streams.ListParkedAsync, json.ParkedPage)));
        }

        RequestDelegate Serve(Reading read) => guard(context => data.ServeAsync(context, read));

        Task<ApplicationPage> ListApplicationsAsync(DataReader reader, LocksRequest request, CancellationToken stop) =>
            console.ServiceProvider.GetService<IApplicationCatalog>()?.ListAsync(reader, request, stop)
            ?? Task.FromResult(new ApplicationPage([], null, false));

        Task<FoundApplications> FindApplicationsAsync(DataReader reader, DataRequest _, CancellationToken stop) =>
            console.ServiceProvider.GetService<IApplicationInspector>()?.FindAsync(reader, stop)
            ?? Task.FromResult(new FoundApplications([], [], CanShow: false));
    }

    private Task DescribeVisitorAsync(HttpContext context)
    {
        var (caller, refusal, seesSystem) = (door.CallerOf(context), door.FindDataRefusal(context), door.MaySeeSystem(context));
        using var reader = new DataReader(silo, caller);
        var screens = new[]
        {
            seesSystem ? "system" : null,
            refusal is null ? "data" : null,
            refusal is null && (catalog?.IsVisibleTo(reader) ?? seesSystem) ? "services" : null,
        };
        var datacenter = silo.GetRequiredService<IDatacenterLinks>().Local.Value;
        return DataJson.AnswerAsync(
            context, new(caller.Holder is null ? null : caller.Name, [.. screens.OfType<string>()], refusal, datacenter),
            DataJson.Default.Visitor);
    }

    private async Task ServeAsync(HttpContext context, Reading read)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource([context.RequestAborted, .. endings]);
        using var reader = new DataReader(silo, door.CallerOf(context));
        DataProblemException problem;
        try
        {
            await (door.FindDataRefusal(context) is { } refusal ? throw DataProblemException.Denied(refusal)
                : read(context, reader, ending.Token));
            return;
        }
        catch (DataProblemException exception)
        {
            problem = exception;
        }
        catch (MultiDcUnavailableException exception)
        {
            problem = DataProblemException.Of(exception.Reason, exception.Message, reader is { MayAskLocal: true, IsLocal: false });
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            problem = DataProblemException.Busy("this silo stops");
        }

        if (!context.Response.HasStarted && !context.RequestAborted.IsCancellationRequested)
        {
            context.Response.StatusCode = problem.Status;
            await DataJson.AnswerAsync(context, problem.Problem, DataJson.Default.DataProblem);
        }
    }

    private Reading Read<TRequest, TAnswer>(
        JsonTypeInfo<TRequest> requests, Func<DataReader, TRequest, CancellationToken, Task<TAnswer>> read, JsonTypeInfo<TAnswer> answers)
        where TRequest : IReadRequest => async (context, reader, cancellationToken) =>
        await DataJson.AnswerAsync(context, await ReadAsync(context, reader, requests, read, cancellationToken), answers);

    // The turn covers neither the request's body nor the answer, so a slow visitor holds up nobody.
    private async Task<TAnswer> ReadAsync<TRequest, TAnswer>(
        HttpContext context, DataReader reader, JsonTypeInfo<TRequest> requests,
        Func<DataReader, TRequest, CancellationToken, Task<TAnswer>> read, CancellationToken cancellationToken)
        where TRequest : IReadRequest
    {
        var request = await ParseAsync(context, requests, cancellationToken);
        reader.IsLocal = request.Local;
        using var late = new CancellationTokenSource(LongestRead, reader.Time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            using var turn = await limits.EnterReadAsync(stop.Token);
            return await read(reader, request, stop.Token);
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested)
        {
            throw DataProblemException.Busy($"the read has not ended within {LongestRead.TotalSeconds:0} s");
        }
    }

    private static async Task<ValueAnswer> ShowValueAsync(DataReader reader, DataRequest request, CancellationToken cancellationToken)
    {
        var (keyspace, key) = (reader.Open(request.Keyspace), GivenBytes.ToKey(request.Key));
        var entry = await reader.GetAsync(keyspace, key, cancellationToken);
        return new(
            ShownBytes.Of(key), entry is null ? null : ShownEntry.Of(entry, ShownEntry.ValueBytes),
            await reader.FindTtlMsAsync(keyspace, entry, cancellationToken), $"{keyspace.Name}/{keyspace.ShardOf(key).Number}",
            reader is { IsLocal: true, MayAskLocal: true });
    }

    private static async Task<ReadOnlyMemory<byte>> ReadValueAsync(DataReader reader, DataRequest request, CancellationToken stop) =>
        (await reader.GetAsync(reader.Open(request.Keyspace), GivenBytes.ToKey(request.Key), stop) ?? throw DataProblemException.Absent())
        .Value;

    private Reading Download<TRequest>(
        JsonTypeInfo<TRequest> requests, Func<DataReader, TRequest, CancellationToken, Task<ReadOnlyMemory<byte>>> read)
        where TRequest : IReadRequest => async (context, reader, cancellationToken) =>
    {
        var content = await ReadAsync(context, reader, requests, read, cancellationToken);
        context.Response.ContentType = "application/octet-stream";
        context.Response.ContentLength = content.Length;
        context.Response.Headers.ContentDisposition = "attachment; filename=value";
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.Body.WriteAsync(content, cancellationToken);
    };

    private async Task StreamAsync(HttpContext context, DataReader reader, CancellationToken cancellationToken)
    {
        var request = await ParseAsync(context, DataJson.Default.DataRequest, cancellationToken);
        var keyspace = reader.OpenToList(request.Keyspace);
        using var place = limits.EnterStream(keyspace.ShardCount);
        await new ChangeStream(context, door, reader, keyspace, GivenBytes.ToKey(request.Prefix)).RunAsync(cancellationToken);
    }

    private Task<ServicePage> ListServicesAsync(DataReader reader, ServicesRequest request, CancellationToken cancellationToken) =>
        catalog?.ListServicesAsync(reader, request, cancellationToken) ?? Task.FromResult(
            new ServicePage([], null, "The console of an application's own silo does not show services.", "multidc services", false));

    private Task<InstancePage> ListInstancesAsync(DataReader reader, ServicesRequest request, CancellationToken cancellationToken) =>
        catalog?.ListInstancesAsync(reader, request, cancellationToken) ?? Task.FromResult(new InstancePage([], null, false));

    // Another website's page cannot send this content type, unless the application allows it.
    private static async Task<T> ParseAsync<T>(HttpContext context, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        var advice = $"send a JSON object of at most {MaxRequestBytes} bytes, with the content type application/json";
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = MaxRequestBytes;
        }

        try
        {
            return context.Request.HasJsonContentType()
                && await JsonSerializer.DeserializeAsync(context.Request.Body, type, cancellationToken) is { } request
                ? request : throw DataProblemException.Invalid(advice);
        }
        catch (Exception exception) when (exception is JsonException or BadHttpRequestException)
        {
            throw DataProblemException.Invalid(exception is JsonException { Path.Length: > 1 and < 100 } wrong
                ? $"{wrong.Path} is not valid" : advice);
        }
    }
}
