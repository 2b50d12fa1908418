using Microsoft.Extensions.Primitives;
using MultiDc.Consul.Following;
using MultiDc.Consul.Services;

namespace MultiDc.Consul.Discovery;

/// <summary>
/// The instances of one service, in all spellings of its name. No watch covers just these, so it searches for spellings now and then.
/// </summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "A source without a timer holds nothing.")]
internal sealed partial class FollowedService(Store store, string name, ILogger logger, CancellationToken stopping)
{
    private const int MaxCopies = 16;

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LongestPauseIfEmpty = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private readonly TaskCompletionSource tried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ServiceCopy[] copies = [];
    private volatile Rights rights = Rights.OfAnybody;
    private CancellationTokenSource changed = new();

    /// <summary>Completes when the first attempt to read has ended.</summary>
    public Task Tried => tried.Task;

    private bool HasInstances => Array.Exists(copies, static copy => copy.Registry?.Bytes > 0);

    /// <summary>The instances, and tokens that tell when they have changed.</summary>
    public (Instance[] Instances, IChangeToken[] Changed) Read()
    {
        var (added, known) = (Volatile.Read(ref changed).Token, copies);
        IChangeToken[] tokens =
            [new CancellationChangeToken(added), .. known.Select(static copy => new CancellationChangeToken(copy.Changed))];
        return ([.. Spellings.Choose(known.SelectMany(static copy => copy.Registry?.All() ?? []), name, rights)], tokens);
    }

    public async Task RunAsync()
    {
        await FollowAsync(StoredKeys.OfService(name));
        if (HasInstances || copies[0].Problem is { Reason: not RejectionReason.AccessDenied })
        {
            tried.TrySetResult();
        }

        var backoff = new Backoff(ShortestPause, LongestPauseIfEmpty);
        while (true)
        {
            await SearchAsync();
            tried.TrySetResult();
            var pause = backoff.Next();
            await Task.Delay(HasInstances ? LongestPause : pause, stopping);
        }
    }

    private async Task SearchAsync()
    {
        try
        {
            var before = Read().Instances.Length;
            (var groups, rights) = await Spellings.FindAsync(store, name, stopping);
            if (Read().Instances.Length != before)
            {
                Tell();
            }

            foreach (var group in groups.Except(copies.Select(static copy => copy.Prefix)).Take(MaxCopies - copies.Length))
            {
                await FollowAsync(group);
            }
        }
        catch (Exception exception)
        {
            // The follower warns if MultiDc does not answer.
            LogNotSearched(logger, name, exception.Message);
        }
    }

    private Task FollowAsync(string prefix)
    {
        var copy = new ServiceCopy(store, prefix);
        _ = Task.Run(() => Follower.RunAsync(store, prefix, copy, logger, stopping));
        copies = [.. copies, copy];
        Tell();
        return copy.Tried;
    }

    private void Tell() => _ = Interlocked.Exchange(ref changed, new()).CancelAsync();

    [LoggerMessage(7112, LogLevel.Debug, "Cannot search for other spellings of service {Name}, and tries again: {Reason}")]
    private static partial void LogNotSearched(ILogger logger, string name, string reason);
}
