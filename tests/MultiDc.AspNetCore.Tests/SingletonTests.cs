using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using MultiDc.Client.Locks;

namespace MultiDc.AspNetCore.Tests;

public sealed class SingletonTests : IDisposable
{
    private const string LockKey = "multidc.lock/{shop/singleton/job}";

    private readonly FakeTimeProvider clock = new();
    private readonly MemoryFarm farm;

    public SingletonTests() => farm = new(clock);

    public void Dispose() => farm.Dispose();

    [Fact]
    public async Task It_runs_in_one_process_which_hands_over_only_after_it_has_stopped()
    {
        var mayStop = new TaskCompletionSource();
        var (first, ofFirst) = await StartAsync(new() { Stopping = mayStop.Task });
        await Eventually.HoldsAsync(() => ofFirst.Started == 1);
        var (_, ofSecond) = await StartAsync();
        Assert.Equal([LockKey], await farm.KeysAsync());

        var stopping = first.Host.StopAsync();
        await Eventually.HoldsAsync(() => ofFirst.Cancelled == 1);
        Assert.Equal(ofFirst.Tokens.Single(), (await farm.Keys.GetEntryAsync(LockKey))?.CreateRevision.Value);
        Assert.Equal(0, ofSecond.Started);

        mayStop.SetResult();
        await stopping;
        Assert.Equal((1, 1), (ofFirst.Disposed, ofFirst.ScopesEnded));
        Assert.NotEqual(ofFirst.Tokens.Single(), (await farm.Keys.GetEntryAsync(LockKey))?.CreateRevision.Value);
        await Eventually.HoldsAsync(() => ofSecond.Started > 0, clock);
        Assert.True(ofSecond.Tokens.First() > ofFirst.Tokens.Single());
        Assert.False(first.Log.Has(6431));
    }

    [Fact]
    public async Task A_process_that_is_cut_off_stops_it_and_takes_it_again_later()
    {
        var (first, ofFirst) = await StartAsync();
        await Eventually.HoldsAsync(() => ofFirst.Started == 1);
        var (second, ofSecond) = await StartAsync();

        first.Faults.IsUnavailable = true;
        await Eventually.HoldsAsync(() => ofFirst.Disposed == 1 && ofSecond.Started > 0, clock);
        Assert.Equal(1, ofFirst.Cancelled);
        Assert.True(first.Log.Has(6431));

        first.Faults.IsUnavailable = false;
        await second.Host.StopAsync();
        await Eventually.HoldsAsync(() => ofFirst.Started > 1, clock);
    }

    [Fact]
    public async Task A_service_that_does_not_stop_is_reported_and_not_started_twice()
    {
        var mayStop = new TaskCompletionSource();
        var (process, runs) = await StartAsync(new() { Stopping = mayStop.Task });
        await Eventually.HoldsAsync(() => runs.Started == 1);
        await farm.Keys.DeleteAsync(LockKey);
        await Eventually.HoldsAsync(() => process.Log.Has(6434), clock);
        Assert.Equal(1, runs.Started);

        mayStop.SetResult();
        await Eventually.HoldsAsync(() => runs.Started > 1, clock);
    }

    [Fact]
    public async Task A_service_that_fails_gives_way_and_does_not_stop_its_host()
    {
        var (first, failing) = await StartAsync(new() { Work = static _ => throw new InvalidOperationException("no printer") });
        await Eventually.HoldsAsync(async () => first.Log.Has(6432) && (await farm.KeysAsync()).Length == 0);
        Assert.Contains("no printer", Assert.Single(first.Log.Of(6432)));
        Assert.Equal(1, failing.Disposed);

        await Eventually.HoldsAsync(() => failing.Started > 1, clock);
        var (_, sound) = await StartAsync();
        await Eventually.HoldsAsync(() => sound.Started > 0, clock);
        Assert.False(first.Get<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
    }

    [Fact]
    public async Task A_service_that_has_done_its_work_keeps_the_place_until_its_host_stops()
    {
        var (process, runs) = await StartAsync(new() { Work = static _ => Task.CompletedTask });
        await Eventually.HoldsAsync(() => runs.Started == 1);
        for (var look = 0; look < 20; look++)
        {
            await Task.Yield();
            Assert.Single(await farm.KeysAsync());
        }

        Assert.Equal(0, runs.Disposed);
        await process.Host.StopAsync();
        Assert.Equal((1, 1), (runs.Started, runs.Disposed));
    }

    [Fact]
    public async Task A_host_starts_while_MultiDc_is_away_and_says_once_why_it_waits()
    {
        var attempts = 0;
        var faults = new ClientFaults { IsUnavailable = true };
        var (process, runs) = await StartAsync(faults: faults);
        await Eventually.HoldsAsync(() => process.Log.Has(6433) && ++attempts > 30, clock);
        Assert.Single(process.Log.Of(6433));

        faults.IsUnavailable = false;
        await Eventually.HoldsAsync(() => runs.Started > 0, clock);
    }

    [Fact]
    public async Task It_follows_a_keyspace_that_is_created_dropped_and_created_again()
    {
        var (process, runs) = await StartAsync(keyspace: "jobs");
        await Eventually.HoldsAsync(() => process.Log.Has(6433));
        Assert.Contains("multidc keyspace create jobs", process.Log.Of(6433)[0]);
        for (var round = 0; round < 2; round++)
        {
            await farm.MultiDc.Client.CreateKeyspaceAsync("jobs", 1);
            await Eventually.HoldsAsync(() => runs.Started > runs.Cancelled, clock);
            await farm.MultiDc.Client.DropKeyspaceAsync("jobs");
            await Eventually.HoldsAsync(() => runs.Started == runs.Cancelled, clock);
        }
    }

    [Theory]
    [InlineData("", "Starting Start Started Stopping Stop Stopped")]
    [InlineData("Starting", "Starting")]
    [InlineData("Started", "Starting Start Started Stopping Stop Stopped")]
    [InlineData("Stopping", "Starting Start Started Stopping Stop Stopped")]
    [InlineData("Stop", "Starting Start Started Stopping Stop Stopped")]
    public async Task A_service_with_a_lifecycle_gets_its_calls_in_the_order_of_a_host(string failing, string expected)
    {
        var calls = new Calls(failing, new());
        var process = await farm.StartAsync(host => host.Services.AddSingleton(calls).AddMultiDcSingletonService<Staged>("job"));
        await Eventually.HoldsAsync(() => !calls.Made.IsEmpty);
        await process.Host.StopAsync();
        Assert.Equal(expected, string.Join(' ', calls.Made));
        Assert.Equal(failing.Length > 0, process.Log.Has(6432));
    }

    private async Task<(FarmProcess, Runs)> StartAsync(Runs? runs = null, ClientFaults? faults = null, string keyspace = "default")
    {
        runs ??= new();
        var process = await farm.StartAsync(
            host => host.Services.AddSingleton(runs).AddScoped<Scoped>().AddMultiDcSingletonService<Job>("job", o => o.Keyspace = keyspace),
            faults);
        return (process, runs);
    }

    private sealed record Calls(string Failing, ConcurrentQueue<string> Made);

    private sealed class Staged(Calls calls) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Note("Starting");

        public Task StartAsync(CancellationToken cancellationToken) => Note("Start");

        public Task StartedAsync(CancellationToken cancellationToken) => Note("Started");

        public Task StoppingAsync(CancellationToken cancellationToken) => Note("Stopping");

        public Task StopAsync(CancellationToken cancellationToken) => Note("Stop");

        public Task StoppedAsync(CancellationToken cancellationToken) => Note("Stopped");

        private Task Note(string call)
        {
            calls.Made.Enqueue(call);
            return call == calls.Failing ? throw new InvalidOperationException(call) : Task.CompletedTask;
        }
    }

    private sealed class Runs
    {
        public Func<CancellationToken, Task> Work { get; init; } = static stopping => Task.Delay(Timeout.Infinite, stopping);

        public Task Stopping { get; init; } = Task.CompletedTask;

        public ConcurrentQueue<ulong> Tokens { get; } = new();

        public int Started => Tokens.Count;

        public int Cancelled { get; set; }

        public int Disposed { get; set; }

        public int ScopesEnded { get; set; }
    }

    private sealed class Scoped(Runs runs) : IDisposable
    {
        public Runs Runs => runs;

        public void Dispose() => runs.ScopesEnded++;
    }

    private sealed class Job(Scoped scoped, IHeldLock held) : BackgroundService
    {
        public override void Dispose()
        {
            scoped.Runs.Disposed++;
            base.Dispose();
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            scoped.Runs.Tokens.Enqueue(held.Token.Value);
            try
            {
                await scoped.Runs.Work(stoppingToken);
            }
            catch (OperationCanceledException)
            {
                scoped.Runs.Cancelled++;
                await scoped.Runs.Stopping;
            }
        }
    }
}
