using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MultiDc.Server.Diagnostics;
using MultiDc.Web.Access;
using MultiDc.Web.Console.Data;

namespace MultiDc.Web.Console;

/// <summary>Serves the console: its page, and what the page shows.</summary>
internal sealed class ConsoleEndpoints
{
    private const int MaxQuestionBytes = 64 * 1024;
    private const string What = "see the console";

    private readonly SystemWatch watch;
    private readonly HistoryCollector history;
    private readonly WebDoor door;
    private readonly CancellationToken[] endings;

    private ConsoleEndpoints(SystemWatch watch, HistoryCollector history, WebDoor door, params CancellationToken[] endings) =>
        (this.watch, this.history, this.door, this.endings) = (watch, history, door, endings);

    /// <param name="endpoints">The application that serves the page.</param>
    /// <param name="prefix">The path of the page.</param>
    /// <param name="services">The services of the silo.</param>
    /// <param name="door">Knows who may see the console.</param>
    public static IEndpointConventionBuilder Map(IEndpointRouteBuilder endpoints, string prefix, IServiceProvider services, WebDoor door)
    {
        var watch = services.GetService<SystemWatch>()
            ?? throw new InvalidOperationException("the console needs a silo of MultiDc in this process: call UseMultiDc, and UseOrleans");

        // An open stream would hold up the end of the application.
        var lifetimes = new[] { services, endpoints.ServiceProvider }
            .Select(static one => one.GetRequiredService<IHostApplicationLifetime>()).ToArray();
        lifetimes[0].ApplicationStarted.Register(watch.Start);
        lifetimes[0].ApplicationStarted.Register(() => TellAddress(endpoints, prefix, services));
        var history = services.GetRequiredService<HistoryCollector>();
        var console = new ConsoleEndpoints(watch, history, door, [.. lifetimes.Select(static one => one.ApplicationStopping)]);
        var group = endpoints.MapGroup(prefix);
        MapPage(group, serve => door.Guard(What, isForAdministrators: false, serve));
        group.MapGet("/events", Guard(console.StreamAsync));
        group.MapGet("/shards", Guard(console.ListShardsAsync));
        group.MapPost("/place", Guard(console.FindKeyAsync));
        group.MapGet("/api/keyspaces", Guard(console.ListKeyspacesAsync));
        group.MapGet("/api/ring", Guard(console.ShowRingAsync));
        group.MapGet("/api/silos", Guard(context => console.ShowAsync(
            context, picture => SiloPage.Of(picture, SkipOf(context)), ConsoleJson.Default.SiloPage)));
        group.MapGet("/api/history", Guard(context => AnswerAsync(
            context, HistoryPage.Of(history.Archive), ConsoleJson.Default.HistoryPage)));
        group.MapGet("/api/incidents", Guard(context => AnswerAsync(
            context, IncidentPage.Of(history.Archive.Story), ConsoleJson.Default.IncidentPage)));
        DataEndpoints.Map(group, services, door, GuardForUsers, console.endings);
        var doctor = DoctorEndpoint.Of(endpoints.ServiceProvider, services);
        group.MapGet("/api/doctor", Guard(context => doctor.AnswerAsync(context, mayReadKeys: door.FindDataRefusal(context) is null)));
        return group;

        RequestDelegate Guard(RequestDelegate serve) => door.Guard(What, isForAdministrators: true, WithHeaders(serve));

        RequestDelegate GuardForUsers(RequestDelegate serve) => door.Guard(What, isForAdministrators: false, WithHeaders(serve));
    }

    /// <summary>Serves only the page's files, which need no silo.</summary>
    /// <param name="routes">The console's routes.</param>
    /// <param name="guard">Lets only those in who may see the page.</param>
    public static void MapPage(IEndpointRouteBuilder routes, Func<RequestDelegate, RequestDelegate> guard)
    {
        routes.MapGet("/", guard(WithHeaders(ShowPageAsync)));
        foreach (var (name, file) in PageFile.All.Where(static file => file.Key != "index.html"))
        {
            routes.MapGet($"/{name}", guard(WithHeaders(file.WriteAsync)));
        }
    }

    private static RequestDelegate WithHeaders(RequestDelegate serve) => context =>
    {
        var headers = context.Response.Headers;
        headers.ContentSecurityPolicy = "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
        return serve(context);
    };

    // Within a group of routes, the path is not known.
    private static void TellAddress(IEndpointRouteBuilder endpoints, string prefix, IServiceProvider services)
    {
        if (endpoints is not RouteGroupBuilder
            && endpoints.ServiceProvider.GetService<IServer>()?.Features.Get<IServerAddressesFeature>() is { } server)
        {
            services.GetRequiredService<SiloDescriber>().FindConsole = silo => ConsoleAddress.Find([.. server.Addresses], prefix, silo);
        }
    }

    private static int SkipOf(HttpContext context) =>
        int.TryParse(context.Request.Query["skip"], NumberStyles.None, CultureInfo.InvariantCulture, out var skip) ? skip : 0;

    // The page names its files relative to itself, so its address must end with a slash.
    private static Task ShowPageAsync(HttpContext context)
    {
        if (context.Request.Path.Value is { Length: > 0 } path && !path.EndsWith('/'))
        {
            context.Response.Redirect($"{path[(path.LastIndexOf('/') + 1)..]}/");
            return Task.CompletedTask;
        }

        return PageFile.All["index.html"].WriteAsync(context);
    }

    // Server-sent events: the browser connects again by itself.
    private async Task StreamAsync(HttpContext context)
    {
        if (!watch.TryEnter())
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await PlainText.WriteAsync(context, $"{SystemWatch.MaxViewers} others look at this console already");
            return;
        }

        using var ending = CancellationTokenSource.CreateLinkedTokenSource([context.RequestAborted, .. endings]);
        try
        {
            context.Response.ContentType = "text/event-stream";
            context.Response.Headers.CacheControl = "no-store";
            context.Response.Headers["X-Accel-Buffering"] = "no";
            context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
            await foreach (var seen in watch.WatchAsync(ending.Token))
            {
                // The viewer may have lost his right or his certificate. When his browser connects again, it is told why.
                if (door.FindRefusal(context, What, isForAdministrators: true) is not null)
                {
                    break;
                }

                await context.Response.WriteAsync("data: ", ending.Token);
                await context.Response.Body.WriteAsync(seen.Json, ending.Token);
                await context.Response.WriteAsync("\n\n", ending.Token);
                await context.Response.Body.FlushAsync(ending.Token);
            }
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // The viewer or the silo has gone.
        }
        finally
        {
            watch.Leave();
        }
    }

    private async Task ListShardsAsync(HttpContext context)
    {
        var page = (await watch.LookIfOldAsync(context.RequestAborted) ?? watch.Current?.Picture) is { } picture
            ? ShardSearch.List(picture, context.Request.Query["keyspace"], SkipOf(context))
            : new([], 0);
        await AnswerAsync(context, page, ConsoleJson.Default.ShardPage);
    }

    private Task ListKeyspacesAsync(HttpContext context) =>
        ShowAsync(context, picture => KeyspacePage.Of(WithSizesLater(picture), SkipOf(context)), ConsoleJson.Default.KeyspacePage);

    private Task ShowRingAsync(HttpContext context) => ShowAsync(
        context, picture => RingPage.Of(WithSizesLater(picture), $"{context.Request.Query["keyspace"]}"), ConsoleJson.Default.RingPage);

    private SystemPicture WithSizesLater(SystemPicture picture)
    {
        history.WantSizes(picture);
        return picture;
    }

    private async Task ShowAsync<T>(HttpContext context, Func<SystemPicture, T?> show, JsonTypeInfo<T> type)
        where T : class
    {
        if (await watch.LookIfOldAsync(context.RequestAborted) is not { } picture)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            await PlainText.WriteAsync(context, "this silo knows nothing yet");
        }
        else if (show(picture) is { } answer)
        {
            await AnswerAsync(context, answer, type);
        }
        else
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            await PlainText.WriteAsync(context, "there is no such keyspace");
        }
    }

    // A key can be somebody's name. So it is not part of the address, which proxies and browsers keep.
    private async Task FindKeyAsync(HttpContext context)
    {
        KeyQuestion? question = null;
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = MaxQuestionBytes;
        }

        try
        {
            question = await JsonSerializer.DeserializeAsync(context.Request.Body, ConsoleJson.Default.KeyQuestion, context.RequestAborted);
        }
        catch (Exception exception) when (exception is JsonException or BadHttpRequestException)
        {
            // It is no JSON, or too long. The answer says what is missing.
        }

        if (question is null)
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            await PlainText.WriteAsync(context, """send JSON such as {"keyspace": "orders", "key": "order/42"}""");
            return;
        }

        var place = (await watch.LookIfOldAsync(context.RequestAborted) ?? watch.Current?.Picture) is { } picture
            ? ShardSearch.Find(picture, question)
            : new(null, "this silo knows nothing yet");
        await AnswerAsync(context, place, ConsoleJson.Default.KeyPlace);
    }

    private static Task AnswerAsync<T>(HttpContext context, T answer, JsonTypeInfo<T> type)
    {
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsJsonAsync(answer, type, null, context.RequestAborted);
    }
}
