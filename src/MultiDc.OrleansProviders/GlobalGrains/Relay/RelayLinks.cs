using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Sends calls to other silos. A link opens with its first call, and ends with the other silo's lease.</summary>
internal sealed partial class RelayLinks(
    RelayIdentity identity, ApplicationWatch watch, Serializer serializer, IOptions<MultiDcGlobalGrainOptions> options,
    GlobalGrainMetrics metrics, ILogger<RelayLinks> logger) : IRelayLinks, IDisposable
{
    private static readonly TimeSpan ReconnectPause = TimeSpan.FromMilliseconds(250);

    // A silo that stops releases its lease while its last answers are on their way.
    private static readonly TimeSpan LastAnswerPatience = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, RelayLink> links = new();
    private readonly ConcurrentDictionary<string, bool> failing = new();
    private readonly CancellationTokenSource ended = new();

    public async Task<Attempt> SendAsync(SiloRecord peer, FrameKind kind, RelayedCall call)
    {
        var link = Open(peer);
        if (!link.Opened.IsCompleted)
        {
            await Task.WhenAny(link.Opened, Task.Delay(ReconnectPause, call.Cancellation)).ConfigureAwait(false);
        }

        if (link is not { HasConnected: true, Failure: null, IsFull: false } || !watch.View.Silos.ContainsKey(peer.Id)
            || link.TrySend(kind, call, Frame.Checked(serializer.SerializeToArray(call))) is not { } sent)
        {
            var why = link.Failure ?? (link.HasConnected ? "its link takes no more calls" : "it has not answered yet");
            return new(null, $"the relay of cluster '{peer.Cluster}' at {peer.Relay} cannot be reached: {why}", IsUnreachable: true);
        }

        using var span = GlobalGrainMetrics.Spans.StartActivity("relay", ActivityKind.Client)?.SetTag("multidc.cluster", peer.Cluster);
        metrics.RelayedCalls.Add(1);
        if (await sent.ConfigureAwait(false) is not { } answer)
        {
            metrics.UnknownCalls.Add(1);
            span?.SetStatus(ActivityStatusCode.Error, link.Failure);
            throw new GlobalGrainOutcomeUnknownException(call.Target, $"the link to cluster '{peer.Cluster}' has ended: {link.Failure}");
        }

        if (answer.Kind != FrameKind.Refusal)
        {
            return new(serializer.Deserialize<Response>(answer.Body));
        }

        var refusal = Encoding.UTF8.GetString(answer.Body);
        if (refusal == Frame.Overloaded)
        {
            link.BackOff();
        }

        return new(null, refusal, IsUnreachable: refusal == Frame.Overloaded);
    }

    public void Dispose() => ended.Cancel();

    private RelayLink Open(SiloRecord peer)
    {
        if (links.TryGetValue(peer.Id, out var link))
        {
            return link;
        }

        var created = new RelayLink(peer, identity, options.Value.Reaches);
        if ((link = links.GetOrAdd(peer.Id, created)) == created)
        {
            // The link must keep neither the caller's context nor its scheduler.
            ThreadPool.UnsafeQueueUserWorkItem(
                static all => all.Links.RunAsync(all.Peer, all.Link).Ignore(), (Links: this, Peer: peer, Link: link), preferLocal: false);
        }

        return link;
    }

    private async Task RunAsync(SiloRecord peer, RelayLink link)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ended.Token);
        var running = link.RunAsync(stop.Token);
        for (var next = watch.Refreshed; !running.IsCompleted && watch.View.Silos.ContainsKey(peer.Id); next = watch.Refreshed)
        {
            await Task.WhenAny(running, next);
        }

        var isFailure = running.IsCompleted && !ended.IsCancellationRequested;
        stop.CancelAfter(link.IsIdle ? TimeSpan.Zero : LastAnswerPatience);
        await running;
        if (isFailure && (failing.TryAdd(peer.Id, true) || link.HasConnected))
        {
            LogDown(logger, peer.Cluster, peer.Relay, link.Failure);
        }

        foreach (var gone in failing.Keys.Except(watch.View.Silos.Keys))
        {
            failing.TryRemove(gone, out _);
        }

        await Task.Delay(ReconnectPause);
        links.TryRemove(peer.Id, out _);
    }

    [LoggerMessage(6359, LogLevel.Warning, "The link to the relay of cluster {Cluster} at {Relay} is down: {Reason}")]
    private static partial void LogDown(ILogger logger, string cluster, string relay, string? reason);
}
