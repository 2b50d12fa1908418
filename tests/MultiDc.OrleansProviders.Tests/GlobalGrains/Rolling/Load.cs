using System.Collections.Concurrent;
using System.Diagnostics;
using MultiDc.OrleansProviders.Tests.SharedState;

namespace MultiDc.OrleansProviders.Tests.GlobalGrains.Rolling;

/// <summary>Makes paced calls and transactions, and records how they end. It never retries.</summary>
internal sealed class Load(Action<string> log)
{
    public const int CountersPerCluster = 16;

    private static readonly TimeSpan CallPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan TransactionPause = TimeSpan.FromMilliseconds(200);

    /// <summary>True for each call that has succeeded.</summary>
    public ConcurrentQueue<bool> Calls { get; } = new();

    public ConcurrentQueue<bool> Transactions { get; } = new();

    /// <summary>The times from the start of a transaction until it, or a later one on the same grains, has succeeded.</summary>
    public ConcurrentQueue<TimeSpan> Holds { get; } = new();

    public static IPurseGrain PurseOf(IServiceProvider services, string caller, int number) =>
        services.GetRequiredService<IGrainFactory>().GetGrain<IPurseGrain>($"{caller}-{number}");

    /// <summary>Ends when its last call has ended, as a web server does before its silo stops.</summary>
    public Task RunAsync(string caller, IServiceProvider services, string[] clusters, CancellationToken stop) => Task.WhenAll(
        CallAsync(caller, services.GetRequiredService<IGrainFactory>(), clusters, stop), TransactAsync(caller, services, stop));

    // A call that hangs does not delay the next one.
    private async Task CallAsync(string caller, IGrainFactory grains, string[] clusters, CancellationToken stop)
    {
        List<Task> calls = [];
        while (!stop.IsCancellationRequested)
        {
            var key = $"{clusters[Random.Shared.Next(clusters.Length)]}-{Random.Shared.Next(CountersPerCluster)}";
            var counter = grains.GetGrain<IRollingGrain>(key);
            var call = calls.Count % 5 == 0
                ? grains.GetGrain<IRollingGrain>($"front-{key}").AddToAsync(counter, Guid.NewGuid())
                : counter.AddAsync(Guid.NewGuid());
            calls.Add(RecordAsync(Calls, $"A call of {caller}", call));
            await Task.Delay(CallPause, CancellationToken.None);
        }

        await Task.WhenAll(calls);
    }

    // Each caller has its own two purses, so no transaction fails because of another.
    private async Task TransactAsync(string caller, IServiceProvider services, CancellationToken stop)
    {
        var client = services.GetRequiredService<ITransactionClient>();
        var held = new Stopwatch();
        for (var number = 0; !stop.IsCancellationRequested; number++)
        {
            var from = PurseOf(services, caller, number % 2);
            var to = PurseOf(services, caller, 1 - (number % 2));
            held.Start();

            // Every third one is begun by the grain itself.
            var transaction = number % 3 == 0 ? from.AddAsync(0) : client.RunTransaction(TransactionOption.Create, async () =>
            {
                await from.AddAsync(-1);
                await to.AddAsync(1);
            });
            if (await RecordAsync(Transactions, $"A transaction of {caller}", transaction))
            {
                Holds.Enqueue(held.Elapsed);
                held.Reset();
            }

            await Task.Delay(TransactionPause, CancellationToken.None);
        }

        Holds.Enqueue(held.Elapsed);
    }

    private async Task<bool> RecordAsync(ConcurrentQueue<bool> outcomes, string what, Task call)
    {
        var watch = Stopwatch.StartNew();
        var failure = await Record.ExceptionAsync(() => call);
        outcomes.Enqueue(failure is null);
        if (failure is not null)
        {
            var message = $"{failure.GetType().Name}: {failure.Message} {failure.InnerException?.Message}".ReplaceLineEndings(" ");
            log($"{what} failed after {watch.Elapsed.TotalSeconds:0.0} s. {message}");
        }

        return failure is null;
    }
}
