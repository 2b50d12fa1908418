using System.CommandLine;
using System.Text.Json;
using MultiDc.CommandLine;

namespace MultiDc.Trials.Drills.Shop;

/// <summary>Returns whether every shop uses its own datacenter.</summary>
internal sealed record AtHomeOrder : Order<bool>;

/// <summary>Checks every cart and all stock, and then writes the event file.</summary>
internal sealed record CheckCartsOrder : Order<CartFindings>;

/// <summary>
/// The hidden command that a drill starts in the network of a datacenter. Its customers reach the shops by HTTP only. It runs in a
/// <see cref="DrillProcess"/>.
/// </summary>
internal static class CustomersCommand
{
    public const string Name = "drill-customers";

    public static Command Create()
    {
        var startedAt = new Argument<long>("started-at");
        var customers = new Argument<int>("customers");
        var seed = new Argument<ulong>("seed");
        var events = new Argument<FileInfo>("events");
        var shops = new Argument<string[]>("shops") { Arity = ArgumentArity.OneOrMore };
        var command = new Command(Name, "The customers of a drill (started by the drill itself).") { Hidden = true };
        foreach (var argument in new Argument[] { startedAt, customers, seed, events, shops })
        {
            command.Arguments.Add(argument);
        }

        command.SetAction((result, stop) => RunAsync(
            result.GetValue(startedAt),
            result.GetValue(customers),
            result.GetValue(seed),
            result.GetRequiredValue(events).FullName,
            [.. result.GetRequiredValue(shops).Select(static shop => shop.Split('=', 2)).Select(static parts => (parts[0], new Uri(parts[1])))],
            stop));
        return command;
    }

    /// <summary>The command line that starts the customers.</summary>
    /// <param name="stage">The stage.</param>
    /// <param name="options">The options of the drill.</param>
    /// <param name="events">The file to which they write what they have seen.</param>
    public static string[] Of(DrillStage stage, ShopDrillOptions options, string events) =>
    [
        Name, $"{stage.StartedAt}", $"{options.Customers}", $"{options.Seed}", events, .. stage.System.Shops.Select(static shop => $"{shop.Key}={shop.Value}"),
    ];

    /// <summary>Reads what the customers have written.</summary>
    public static async Task<IReadOnlyList<ShopEvent>> ReadEventsAsync(string events, CancellationToken stop) =>
        [.. (await File.ReadAllLinesAsync(events, stop)).Select(static line => JsonSerializer.Deserialize<ShopEvent>(line)!)];

    private static async Task<int> RunAsync(long startedAt, int customers, ulong seed, string events, (string Name, Uri Address)[] shops, CancellationToken stop)
    {
        using var web = new ShopWeb(shops, TimeProvider.System, startedAt);
        var crowd = new CustomerCrowd(web, $"{startedAt:x}", customers, seed, TimeProvider.System);
        using var working = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var work = Task.CompletedTask;
        await DrillProcess.FollowOrdersAsync(ObeyAsync, stop);
        await working.CancelAsync();
        return (int)ExitCode.Done;

        async Task<Answer?> ObeyAsync(Order order)
        {
            switch (order)
            {
                case WorkOrder:
                    await crowd.StockUpAsync(stop);
                    work = Task.WhenAll(crowd.RunAsync(working.Token, stop), web.WatchHealthAsync(working.Token));
                    return Answer.Done;
                case AtHomeOrder atHome:
                    return atHome.Answer(web.AllAtHome);
                case SuccessesOrder successes:
                    return successes.Answer([.. web.Successes]);
                case RestOrder:
                    await working.CancelAsync();
                    await work;
                    return Answer.Done;
                case CheckCartsOrder check:
                    var findings = await crowd.CheckAsync(stop);
                    await File.WriteAllLinesAsync(events, web.Events.Select(static each => JsonSerializer.Serialize(each)), stop);
                    return check.Answer(findings);
                default:
                    return null;
            }
        }
    }
}
