using System.Runtime.ExceptionServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.Client.Hosting;
using MultiDc.Client.Integrations;
using MultiDc.Client.Locks;

namespace MultiDc.AspNetCore.Singletons;

/// <summary>
/// Runs a hosted service while this process holds its lock. The lock is released only after the service has stopped. The host's start does
/// not wait for MultiDc.
/// </summary>
internal sealed partial class SingletonRunner(
    string name, Type serviceType, IServiceProvider services, MultiDcSingletonOptions options, TimeProvider time, ILogger logger)
    : BackgroundService
{
    private readonly string lockName = LockNameOf(options, name);
    private readonly IMultiDcLocks locks = services.GetMultiDcLocks(options.ServiceKey, options.ConnectionString)
        .With(new() { Keyspace = options.Keyspace, TimeToLive = options.TimeToLive });

    public static string PrefixOf(MultiDcSingletonOptions options) => $"{options.Application}/singleton/";

    public static string LockNameOf(MultiDcSingletonOptions options, string name) =>
        KeyText.Join(PrefixOf(options), name, LockWait.MaxNameBytes);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var retry = new Retry(time);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await using var held = await LockWait.TryAcquireAsync(
                    locks, options.Keyspace, lockName, Timeout.InfiniteTimeSpan, time, stoppingToken).ConfigureAwait(false);
                if (await RunAsync(held!, stoppingToken).ConfigureAwait(false))
                {
                    retry.Succeed();
                }
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (MultiDcException exception)
            {
                if (retry.IsNews(exception))
                {
                    LogNoLock(logger, name, exception.Message);
                }
            }

            // The pause also lets a process whose service does not fail take the lock first.
            await retry.PauseAsync(stoppingToken).ConfigureAwait(false);
        }
    }

    // Returns false if the service has failed.
    private async Task<bool> RunAsync(IHeldLock held, CancellationToken stopping)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stopping);
        LogStarts(logger, name, held.Token.Value);
        try
        {
            await using var scope = services.CreateAsyncScope();
            var takesLock = serviceType.GetConstructors()
                .Any(static constructor => constructor.GetParameters().Any(static one => one.ParameterType == typeof(IHeldLock)));
            var service = (IHostedService)ActivatorUtilities.CreateInstance(scope.ServiceProvider, serviceType, takesLock ? [held] : []);
            try
            {
                await ServeAsync(service, held, ending.Token).ConfigureAwait(false);
            }
            finally
            {
                if (service is IAsyncDisposable disposable)
                {
                    await disposable.DisposeAsync().ConfigureAwait(false);
                }
                else
                {
                    (service as IDisposable)?.Dispose();
                }
            }

            return true;
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            // It was still starting.
            return true;
        }
        catch (Exception exception)
        {
            LogFailed(logger, name, exception);
            return false;
        }
    }

    private async Task ServeAsync(IHostedService service, IHeldLock held, CancellationToken ending)
    {
        // This method goes on in the thread that cancels, whereas Task.Delay would wait for the pool. Callbacks run in the opposite order
        // of their registration, so the service's own token is cancelled first.
        var ended = new TaskCompletionSource();
        using var registration = ending.Register(() => ended.SetCanceled(ending));
        var staged = service as IHostedLifecycleService;
        await (staged?.StartingAsync(ending) ?? Task.CompletedTask).ConfigureAwait(false);
        await service.StartAsync(ending).ConfigureAwait(false);
        var work = (service as BackgroundService)?.ExecuteTask ?? Task.CompletedTask;
        try
        {
            await (staged?.StartedAsync(ending) ?? Task.CompletedTask).ConfigureAwait(false);
            await (await Task.WhenAny(work, ended.Task).ConfigureAwait(false)).ConfigureAwait(false);

            // A service that has done its work keeps the place. Otherwise each process would run it in turn, without end.
            await ended.Task.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            if (held.Lost.IsCancellationRequested)
            {
                LogLost(logger, name);
            }
        }
        finally
        {
            await StopAsync(service).ConfigureAwait(false);
        }

        if (work.IsFaulted)
        {
            // It has failed while it stopped.
            await work.ConfigureAwait(false);
        }
    }

    // It waits without a limit, so that this process never runs the service twice. The host has its own limit for a shutdown.
    private async Task StopAsync(IHostedService service)
    {
        await using var slow = time.CreateTimer(_ => LogSlow(logger, name), null, options.TimeToLive, Timeout.InfiniteTimeSpan);
        Func<CancellationToken, Task>[] steps = service is IHostedLifecycleService staged
            ? [staged.StoppingAsync, staged.StopAsync, staged.StoppedAsync]
            : [service.StopAsync];
        ExceptionDispatchInfo? failure = null;
        foreach (var step in steps)
        {
            try
            {
                await step(CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                // As in a host, the other steps still run.
                failure = ExceptionDispatchInfo.Capture(
                    failure is null ? exception : new AggregateException(failure.SourceException, exception));
            }
        }

        failure?.Throw();
    }

    [LoggerMessage(6430, LogLevel.Information, "The singleton service '{Name}' starts in this process, with the fencing token {Token}")]
    private static partial void LogStarts(ILogger logger, string name, ulong token);

    [LoggerMessage(6431, LogLevel.Warning, "This process has lost the lock of the singleton service '{Name}', and stops the service")]
    private static partial void LogLost(ILogger logger, string name);

    [LoggerMessage(6432, LogLevel.Error, "The singleton service '{Name}' has failed. Another process, or this one, starts it again")]
    private static partial void LogFailed(ILogger logger, string name, Exception exception);

    [LoggerMessage(6433, LogLevel.Warning, "This process cannot take the singleton service '{Name}', and keeps trying: {Problem}")]
    private static partial void LogNoLock(ILogger logger, string name, string problem);

    [LoggerMessage(6434, LogLevel.Error,
        "The singleton service '{Name}' does not stop, and may run in another process too. Make it honour its cancellation token")]
    private static partial void LogSlow(ILogger logger, string name);
}
