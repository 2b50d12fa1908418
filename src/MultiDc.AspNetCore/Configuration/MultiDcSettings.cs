using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using MultiDc.Client;
using MultiDc.Client.Following;
using MultiDc.Client.Integrations;

namespace MultiDc.AspNetCore.Configuration;

/// <summary>
/// The settings of an application. A watch only tells when to read them again. So it does not matter which changes a watch has missed, or
/// whether its keyspace was dropped or restored meanwhile.
/// </summary>
internal partial class MultiDcSettings(MultiDcConfigurationOptions options) : ConfigurationProvider
{
    // The tag puts all settings into one shard, so that a batch can change them together.
    private readonly string prefix = $"{options.Application}/{{config}}/";
    private readonly Lock publishing = new();
    private long begunReads;
    private long publishedRead;
    private string? startProblem;
    private volatile MultiDcKeyspace? followed;
    private volatile Dictionary<string, ulong> publishedRevisions = [];

    public override string ToString() => $"MultiDc '{prefix}' in keyspace '{options.Keyspace}'";

    /// <summary>Serves <see cref="IConfigurationRoot.Reload"/>. Until there is a client, the settings of the start stay.</summary>
    public override void Load()
    {
        if (followed is { } keyspace)
        {
            LoadNow(() => ReadAsync(keyspace, CancellationToken.None));
        }
    }

    /// <summary>Runs the read of the start, unless the options say not to wait for it.</summary>
    public void LoadFirst(Func<Task> read)
    {
        if (options.StartTimeout > TimeSpan.Zero)
        {
            LoadNow(read);
        }
    }

    public async Task ReadAtStartAsync(IMultiDcClient client)
    {
        try
        {
            await ReadAsync(client.Keyspace(options.Keyspace).WithTimeout(options.StartTimeout), CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (MultiDcRejectedException denial) when (denial.Reason == RejectionReason.AccessDenied)
        {
            var permission = new NeededPermission(client, options.Keyspace, prefix) { Writes = false };
            var advice = await permission.DescribeDenialAsync(CancellationToken.None).ConfigureAwait(false);
            throw new MultiDcRejectedException(denial.Reason, advice);
        }
    }

    /// <summary>Reloads the settings after each change, until it is stopped. While they cannot be read, the last ones stay.</summary>
    public async Task FollowAsync(IMultiDcClient client, TimeProvider time, ILogger logger, CancellationToken stopping)
    {
        var keyspace = followed = client.Keyspace(options.Keyspace);
        var retry = new Retry(time);
        if (startProblem is not null)
        {
            LogStartedWithout(logger, startProblem);
        }

        var isLoaded = false;
        var loop = new WatchLoop(retry)
        {
            Open = async () =>
            {
                // A watch waits without a word while MultiDc is away. This read says so.
                await ReloadAsync(keyspace, retry, logger, stopping).ConfigureAwait(false);
                return keyspace.WatchPrefixAsync(prefix, stopping);
            },
            OnBatch = async (batch, isFirst) =>
            {
                // The first batch has no events. The watch reports all changes after it, and a read covers those before.
                // After a burst of changes, the first read has seen them all.
                if (isFirst || batch.Events.Any(change => !isLoaded || !HasSeen(change)))
                {
                    isLoaded = await ReloadAsync(keyspace, retry, logger, stopping).ConfigureAwait(false);
                }

                return isLoaded;
            },
            OnBehind = _ => LogBehind(logger, prefix),
            OnFailure = exception => Report(exception, retry, logger),
            OnRecovered = () => LogFollowing(logger, prefix),
        };
        await loop.RunAsync(stopping).ConfigureAwait(false);
    }

    private void LoadNow(Func<Task> read)
    {
        try
        {
            Blocking.Wait(read);
        }
        catch (Exception exception) when (exception is MultiDcException or TimeoutException)
        {
            startProblem = options.Optional ? exception.Message : throw new InvalidOperationException(
                $"The settings '{prefix}' cannot be read from MultiDc. To start without them, set the option Optional. {exception.Message}",
                exception);
        }
    }

    // Returns false if the settings are not valid. Only another change can mend that, and the watch reports it.
    private async Task<bool> ReloadAsync(MultiDcKeyspace keyspace, Retry retry, ILogger logger, CancellationToken stopping)
    {
        try
        {
            if (await ReadAsync(keyspace, stopping).ConfigureAwait(false))
            {
                LogLoaded(logger, Data.Count, prefix);
                OnReload();
            }
        }
        catch (FormatException exception)
        {
            Report(exception, retry, logger);
            return false;
        }
        catch (AggregateException exception)
        {
            LogListenerFailed(logger, prefix, exception);
        }

        return true;
    }

    private void Report(Exception exception, Retry retry, ILogger logger)
    {
        if (retry.IsNews(exception))
        {
            LogNotReloaded(logger, prefix, exception.Message);
        }
    }

    // Returns true if the settings have changed.
    private async Task<bool> ReadAsync(MultiDcKeyspace keyspace, CancellationToken cancellationToken)
    {
        var number = Interlocked.Increment(ref begunReads);
        return Publish(number, await keyspace.ScanAsync(prefix, cancellationToken).ToListAsync(cancellationToken).ConfigureAwait(false));
    }

    private static string IdOf(ReadOnlyMemory<byte> key) => Convert.ToBase64String(key.Span);

    private bool HasSeen(WatchEvent change) => publishedRevisions.TryGetValue(IdOf(change.Key), out var revision)
        ? change.Entry?.ModifyRevision.Value <= revision
        : change.Entry is null;

    private bool Publish(long number, List<KeyValueEntry> entries)
    {
        var settings = StoredSettings.Parse(prefix, entries);
        lock (publishing)
        {
            // A read for Load can run beside one for the watch. The older one must not have the last word.
            if (number < publishedRead)
            {
                return false;
            }

            publishedRead = number;
            publishedRevisions = entries.ToDictionary(static one => IdOf(one.Key), static one => one.ModifyRevision.Value);
            if (settings.Count == Data.Count && settings.All(one => Data.TryGetValue(one.Key, out var value) && value == one.Value))
            {
                return false;
            }

            // Readers take no lock, so the dictionary is replaced and never changed.
            Data = settings;
            return true;
        }
    }

    [LoggerMessage(6420, LogLevel.Information, "Loaded {Count} settings from '{Prefix}'")]
    private static partial void LogLoaded(ILogger logger, int count, string prefix);

    [LoggerMessage(6421, LogLevel.Warning, "The application has started without its optional settings from MultiDc: {Problem}")]
    private static partial void LogStartedWithout(ILogger logger, string problem);

    [LoggerMessage(6422, LogLevel.Warning, "The settings '{Prefix}' cannot be reloaded, so the last ones stay: {Problem}")]
    private static partial void LogNotReloaded(ILogger logger, string prefix, string problem);

    [LoggerMessage(6423, LogLevel.Error, "The settings '{Prefix}' were reloaded, but a listener of the application has failed")]
    private static partial void LogListenerFailed(ILogger logger, string prefix, Exception exception);

    [LoggerMessage(6424, LogLevel.Information, "The settings '{Prefix}' are up to date again")]
    private static partial void LogFollowing(ILogger logger, string prefix);

    [LoggerMessage(6425, LogLevel.Debug, "The watch of the settings '{Prefix}' fell behind, and starts again")]
    private static partial void LogBehind(ILogger logger, string prefix);
}
