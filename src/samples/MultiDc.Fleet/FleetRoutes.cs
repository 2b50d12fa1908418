using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using Orleans.Storage;

namespace MultiDc.Fleet;

/// <summary>The page, and the routes for devices.</summary>
internal static class FleetRoutes
{
    public static void MapFleet(this WebApplication app)
    {
        app.MapGet("/", ShowAsync);

        var api = app.MapGroup("").AddEndpointFilter(AnswerFailuresAsync);
        api.MapPost("/reports", static (Report report, IGrainFactory grains) =>
            grains.GetGrain<IDeviceGrain>(report.Device).ReportAsync(report.Celsius));
        api.MapGet("/alarms", static (IGrainFactory grains) => grains.GetGrain<IAlarmLogGrain>(Alarm.Key).GetAsync());
        api.MapGet("/devices/{*name}", static async ([DeviceName] string name, IGrainFactory grains) =>
            await grains.GetGrain<IDeviceGrain>(name).GetAsync() is { } device ? Results.Ok(device) : Results.NotFound());
    }

    // The page reloads itself. So it must be a page too while MultiDc does not answer.
    private static async Task<IResult> ShowAsync(
        IGrainQueries queries, IOptions<FleetOptions> fleet, TimeProvider time, CancellationToken stop)
    {
        const string Html = "text/html; charset=utf-8";
        try
        {
            var stored = queries.ScanPagedAsync<DeviceGrain, Device>(cancellationToken: stop);
            var devices = await stored.Take(FleetPage.MaxListed).Select(static device => device.State).ToArrayAsync(stop);
            return Results.Text(FleetPage.Of(fleet.Value.Datacenter, devices, time.GetUtcNow()), Html);
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
        {
            var page = FleetPage.OfProblem(fleet.Value.Datacenter, exception.Message);
            return Results.Text(page, Html, statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }

    private static async ValueTask<object?> AnswerFailuresAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        try
        {
            return await next(context);
        }
        catch (InconsistentStateException conflict) when (conflict.InnerException is null)
        {
            return Results.Problem(conflict.Message, statusCode: StatusCodes.Status409Conflict);
        }
        catch (Exception exception) when (exception is OrleansException or TimeoutException)
        {
            return Results.Problem(exception.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }
}

/// <summary>What a device sends. It is public, because AddValidation ignores the properties of other types.</summary>
public sealed class Report
{
    /// <summary>The device's name.</summary>
    [DeviceName]
    public required string Device { get; init; }

    /// <summary>Its temperature.</summary>
    [Range(-273.15, 10_000.0)]
    public required double Celsius { get; init; }
}

/// <summary>Any text on one line can be a name.</summary>
[AttributeUsage(AttributeTargets.Parameter | AttributeTargets.Property)]
internal sealed class DeviceNameAttribute() : ValidationAttribute("{0} must be 1 to 100 characters on one line, and not only blanks")
{
    public override bool IsValid(object? value) =>
        value is string { Length: <= 100 } name && !string.IsNullOrWhiteSpace(name) && !name.Any(char.IsControl);
}
