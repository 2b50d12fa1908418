using System.Globalization;

namespace MultiDc.EndToEnd.Application;

/// <summary>Sessions, journals and alarms are all sets of numbers: a POST adds one, and a GET reads them from MultiDc.</summary>
internal static class Routes
{
    public static void Map(WebApplication app)
    {
        app.MapPost("/session/{number}", AddToSessionAsync);
        app.MapGet("/session", static (HttpRequest request) => ReadSessionAsync(request.HttpContext.Session));

        app.MapPost("/journals/{name}/{number}", static (IGrainFactory grains, string name, int number) =>
            grains.GetGrain<IJournalGrain>(name).AddAsync(number));
        app.MapGet("/journals/{name}", static (IGrainFactory grains, string name) => grains.GetGrain<IJournalGrain>(name).ReadAsync());

        app.MapPost("/alarms/{name}/{number}", static (IGrainFactory grains, string name, int number) =>
            grains.GetGrain<IAlarmGrain>(name).AddAsync(number));
        app.MapGet("/alarms/{name}", static (IGrainFactory grains, string name) => grains.GetGrain<IAlarmGrain>(name).ReadAsync());

        app.MapPost("/clocks/{name}", static (IGrainFactory grains, string name) => grains.GetGrain<IClockGrain>(name).StartAsync());
        app.MapGet("/clocks/{name}", static (IGrainFactory grains, string name) => grains.GetGrain<IClockGrain>(name).CountTicksAsync());

        app.MapPost("/locks/{name}", static (LockDesk locks, string name) => locks.Request(name));
        app.MapGet("/locks", static (LockDesk locks) => locks.DescribeAsync());
        app.MapPost("/turns", static (LockDesk locks) => locks.TakeTurnAsync());

        app.MapGet("/members", ListMembersAsync);
    }

    private static async Task AddToSessionAsync(HttpRequest request, string number)
    {
        var session = request.HttpContext.Session;
        await session.LoadAsync();
        session.SetString(number, "added");

        // The middleware would only log a failure.
        await session.CommitAsync();
    }

    private static async Task<int[]> ReadSessionAsync(ISession session)
    {
        await session.LoadAsync();
        return [.. session.Keys.Select(static key => int.Parse(key, CultureInfo.InvariantCulture))];
    }

    private static async Task<string[]> ListMembersAsync(IMembershipTable table)
    {
        var rows = await table.ReadAllAsync();
        var silos = rows.Members.Select(static row => row.Item1).OrderBy(static silo => silo.StartTime);
        return [.. silos.Select(static silo => $"{silo.Status}")];
    }
}
