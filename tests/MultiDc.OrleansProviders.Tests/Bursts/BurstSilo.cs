using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Hosting;
using MultiDc.OrleansProviders.Tests.Silos;
using MultiDc.Server.Hosting;
using Xunit.Abstractions;

namespace MultiDc.OrleansProviders.Tests.Bursts;

/// <summary>An application's silo with default settings, over one MultiDc on disk. It makes bursts of calls, and prints figures.</summary>
internal sealed partial class BurstSilo(ITestOutputHelper output) : IAsyncDisposable
{
    private readonly TemporaryFolder folder = new();
    private readonly Stack<AppHost> hosts = new();
    private int woken;

    public AppHost App => hosts.Peek();

    /// <param name="hostsMultiDc">False: another silo hosts it, and also keeps this one's membership.</param>
    /// <param name="hasAllProviders">False: no reminders, and Orleans' own directory.</param>
    /// <param name="settings">Of the application.</param>
    public async Task StartAsync(bool hostsMultiDc, bool hasAllProviders, params string[] settings)
    {
        await AddAsync(silo => silo.UseLocalhostClustering().UseMultiDc(options => options.DataFolder = folder.Path), hostsMultiDc);
        if (!hostsMultiDc)
        {
            await AddAsync(static silo => silo.UseMultiDcClustering(), true, $"ConnectionStrings:multidc=127.0.0.1:{App.GatewayPort}");
        }

        Exception? last = null;
        await Given.UntilAsync(
            async () => (last = await Record.ExceptionAsync(() => App.Grain("ready").SetAsync("yes"))) is null, () => $"{last}");

        async Task AddAsync(Action<ISiloBuilder> join, bool isApplication, params string[] more) => hosts.Push(await AppHost.StartAsync(
            builder => builder.UseOrleans(silo =>
            {
                join(silo.AddMultiDcGrainStorageAsDefault().WithClusterGrains());
                if (isApplication && hasAllProviders)
                {
                    silo.UseMultiDcReminderService().UseMultiDcGrainDirectoryAsDefault();
                    silo.Services.PostConfigure<ReminderOptions>(
                        static options => options.RefreshReminderListPeriod = TimeSpan.FromSeconds(30));
                }
            }),
            Page.Settings(blocks: 0, ["MultiDc:Application=shop", .. more, .. settings])));
    }

    /// <summary>Calls new grains at once. Each reads its state, and writes it.</summary>
    public Task<BurstFigures> WakeAsync(int grains) =>
        CallAsync("new grains", grains, _ => App.Grains.GetGrain<ICartGrain>($"cart-{++woken}").AddAsync("tea"));

    /// <summary>Makes calls at once. Meanwhile the silo writes its heartbeat and reads its membership, which is never refused.</summary>
    public async Task<BurstFigures> CallAsync(string what, int count, Func<int, Task> call)
    {
        var table = App.Services.GetRequiredService<IMembershipTable>();
        var own = (await table.ReadAllAsync()).TryGet(App.Address)!.Item1;
        var (startedAt, processor) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        var (successes, failures) = (new ConcurrentQueue<double>(), new ConcurrentQueue<Exception>());
        var calls = Task.Run(() => Task.WhenAll(Enumerable.Range(0, count).Select(CountAsync)));
        List<(double Seconds, Exception? Failure)> beats = [];
        do
        {
            var sentAt = Stopwatch.GetTimestamp();
            var failure = await Record.ExceptionAsync(() => Task.WhenAll(table.UpdateIAmAliveAsync(own), table.ReadAllAsync()));
            beats.Add((Stopwatch.GetElapsedTime(sentAt).TotalSeconds, failure));
        }
        while (await Task.WhenAny(calls, Task.Delay(100)) != calls);

        var missed = beats.Select(static beat => beat.Failure?.Message).OfType<string>().ToArray();
        var figures = new BurstFigures(successes.Count, successes.DefaultIfEmpty(1).Max());
        output.WriteLine(
            $"{what}: {figures.Successes} of {count} in {figures.Seconds:0.0} s, {figures.PerSecond:0} a second. All had ended after "
            + $"{Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0.0} s, with "
            + $"{(Environment.CpuUsage.TotalTime - processor).TotalSeconds:0.0} s of processor time. "
            + $"{beats.Count} heartbeats, the slowest in {beats.Max(static beat => beat.Seconds):0.0} s, "
            + $"{missed.Length} without an answer");
        foreach (var (kind, times) in failures.CountBy(KindOf).OrderByDescending(static kind => kind.Value).Take(8))
        {
            output.WriteLine($"  {times} times {kind}");
        }

        // When very many calls time out together, Orleans' handling of them fills the thread pool. A heartbeat may then time out too.
        Assert.DoesNotContain(missed, text => failures.IsEmpty || text.Contains("Overloaded", StringComparison.Ordinal));
        return figures;

        Task CountAsync(int number) => call(number).ContinueWith(Count, TaskScheduler.Default);

        void Count(Task ended)
        {
            if (ended.IsCompletedSuccessfully)
            {
                successes.Enqueue(Stopwatch.GetElapsedTime(startedAt).TotalSeconds);
            }
            else
            {
                failures.Enqueue(ended.Exception?.InnerException ?? new TaskCanceledException(ended));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var host in hosts)
        {
            await host.DisposeAsync();
        }

        folder.Dispose();
    }

    private static string KindOf(Exception failure) =>
        (failure.StackTrace?.Contains("WriteState", StringComparison.Ordinal) == true ? "in a write " : "")
        + $"{failure.GetType().Name}: {Particulars().Replace(failure.Message, "#")}";

    [GeneratedRegex(@"(?s)for message.*|\S*\d\S*")]
    private static partial Regex Particulars();
}

/// <param name="Successes">The calls that succeeded.</param>
/// <param name="Seconds">From the first call to the last success.</param>
internal sealed record BurstFigures(int Successes, double Seconds)
{
    public double PerSecond => Successes / Seconds;
}
