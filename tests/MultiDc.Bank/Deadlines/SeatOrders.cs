using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace MultiDc.Bank.Deadlines;

/// <summary>Carries out the orders of <c>multidc drill deadlines</c>. The name identifies this process in the IDs of its holds.</summary>
internal sealed partial class SeatOrders(string name, IGrainFactory grains, SeatEvents events, ILogger<SeatOrders> logger)
{
    private const int SeatsOfHome = 100;
    private const int ReadsAtOnce = 16;

    private string[] homes = [];
    private int[] successes = [];
    private Task working = Task.CompletedTask;
    private volatile bool isResting;
    private long lastNumber;

    /// <summary>Without its handler, the silos of the other drills do not scan for deadlines.</summary>
    public static void RemoveGrains(ISiloBuilder silo) =>
        silo.Services.PostConfigure<GrainTypeOptions>(static types => types.Classes.Remove(typeof(SeatGrain)));

    /// <summary>
    /// "work PAUSE HOME..." starts a caller for the grains of each home, which pauses for that many milliseconds. "rest" ends them, and
    /// "successes" counts their holds. "read" logs the states of all grains, and answers how many could not be read.
    /// </summary>
    public async Task<string> ObeyAsync(string[] order)
    {
        switch (order)
        {
            case ["work", var pause, .. var named]:
                homes = named;
                successes = new int[homes.Length];
                working = Task.WhenAll(homes.Select((_, caller) => WorkAsync(caller, TimeSpan.FromMilliseconds(int.Parse(pause)))));
                return "";
            case ["rest"]:
                isResting = true;
                await working;
                return "";
            case ["successes"]:
                return string.Join(' ', successes);
            case ["read"]:
                return $"{await ReadAllAsync()}";
            default:
                throw new ArgumentException($"'{string.Join(' ', order)}' is not an order");
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "A call to seat {Seat} has failed: {Reason}")]
    private static partial void LogFailed(ILogger logger, string seat, string reason);

    private async Task WorkAsync(int caller, TimeSpan pause)
    {
        List<Task> payments = [];
        while (!isResting)
        {
            var seat = $"{homes[caller]}/{Random.Shared.Next(SeatsOfHome)}";
            var id = $"{name}.{Interlocked.Increment(ref lastNumber)}";

            // A silo sets its own timer only for a deadline within a minute. The others must be found by a scan.
            var delay = TimeSpan.FromMilliseconds(Random.Shared.Next(Random.Shared.Next(4) == 0 ? 80_000 : 10_000));
            var until = DateTimeOffset.UtcNow + delay;
            events.File.WriteLine($"holding {id} {until.ToUnixTimeMilliseconds()}");
            if (await TryCallAsync(seat, grain => grain.HoldAsync(id, until)))
            {
                events.File.WriteLine($"held {id}");
                successes[caller]++;
                payments.RemoveAll(static one => one.IsCompleted);
                if (Random.Shared.Next(4) == 0 && delay < TimeSpan.FromSeconds(10))
                {
                    payments.Add(PayAsync(seat, id, until));
                }
            }

            await Task.Delay(pause);
        }

        await Task.WhenAll(payments);
    }

    // The payment arrives shortly before or after the deadline.
    private async Task PayAsync(string seat, string id, DateTimeOffset until)
    {
        var wait = until - DateTimeOffset.UtcNow - TimeSpan.FromMilliseconds(Random.Shared.Next(-20, 200));
        await Task.Delay(wait > TimeSpan.Zero ? wait : TimeSpan.Zero);
        if (await TryCallAsync(seat, grain => grain.PayAsync(id)))
        {
            events.File.WriteLine($"paid {id} {Stopwatch.GetTimestamp()}");
        }
    }

    private async Task<int> ReadAllAsync()
    {
        var failures = 0;
        var seats = homes.SelectMany(static home => Enumerable.Range(0, SeatsOfHome).Select(number => $"{home}/{number}"));
        await Parallel.ForEachAsync(seats, new ParallelOptions { MaxDegreeOfParallelism = ReadsAtOnce }, async (seat, _) =>
        {
            if (!await TryCallAsync(seat, LogStateAsync))
            {
                Interlocked.Increment(ref failures);
            }
        });
        return failures;
    }

    private async Task LogStateAsync(ISeatGrain grain)
    {
        foreach (var (id, count) in await grain.ReadAsync())
        {
            events.File.WriteLine($"stored {id} {count}");
        }
    }

    private async Task<bool> TryCallAsync(string seat, Func<ISeatGrain, Task> call)
    {
        try
        {
            await call(grains.GetGrain<ISeatGrain>(seat));
            return true;
        }
        catch (Exception exception)
        {
            LogFailed(logger, seat, exception.GetBaseException().Message);
            return false;
        }
    }
}
