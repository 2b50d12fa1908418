using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Core;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Sends calls to other silos. A link opens with its first call or probe, and ends with the other silo's lease.</summary>
internal sealed partial class RelayLinks(
    RelayIdentity identity, ApplicationWatch watch, LocalSilo silo, Serializer serializer, IOptions<MultiDcGlobalGrainOptions> options,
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
        var detour = Probe(peer) ? null : Reachability.FindDetour(silo.State, peer, silo.Random);
        var link = Open(detour ?? peer);
        if (!link.Opened.IsCompleted)
        {
            await Task.WhenAny(link.Opened, Task.Delay(ReconnectPause, call.Cancellation)).ConfigureAwait(false);
        }

        if (link is not { IsAnswering: true, IsFull: false } || !watch.View.Silos.ContainsKey(peer.Id) || TrySend() is not { } sent)
        {
            return new(null, DescribeRefusal(detour ?? peer, link), IsUnreachable: true);
        }

        using var span = StartSpan(call)?.SetTag("multidc.cluster", peer.Cluster);
        metrics.RelayedCalls.Add(1);
        var answer = await sent.ConfigureAwait(false) ?? LostOn(detour ?? peer, link);
        if (answer.Kind == FrameKind.Lost)
        {
            var why = Encoding.UTF8.GetString(answer.Body);
            metrics.UnknownCalls.Add(1);
            span?.SetStatus(ActivityStatusCode.Error, why);
            throw new GlobalGrainOutcomeUnknownException(call.Target, why);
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

        Task<Frame?>? TrySend()
        {
            var body = serializer.SerializeToArray(call);
            return detour is null
                ? link.TrySend(kind, call, Frame.Checked(body))
                : link.TrySend(FrameKind.Forward, call, Frame.Checked(new ForwardedCall(kind, peer.Id, body).ToBytes()));
        }
    }

    public bool Probe(SiloRecord peer) => Open(peer).IsAnswering;

    /// <summary>Sends another silo's call on, and returns the answer. It uses only the direct link, so a call cannot circle.</summary>
    public async Task<Frame> ForwardAsync(Frame frame, CancellationToken cancellation)
    {
        try
        {
            var forwarded = ForwardedCall.Read(frame.Body);
            if (!watch.View.Silos.TryGetValue(forwarded.Receiver, out var peer))
            {
                return Frame.OfReason(FrameKind.Refusal, "its silo has no lease");
            }

            var link = Open(peer);

            // Only the caller decides whether it still wants the answer after a cancellation.
            var limits = new RelayedCall { WaitsForAcknowledgement = true }
                .Begin(TimeSpan.FromMilliseconds(frame.TimeoutMilliseconds), cancellation);
            if (!link.IsAnswering || link.TrySend(forwarded.Kind, limits, forwarded.Body) is not { } sent)
            {
                return Frame.OfReason(FrameKind.Refusal, DescribeRefusal(peer, link));
            }

            return await sent.ConfigureAwait(false) ?? LostOn(peer, link);
        }
        catch (InvalidDataException malformed)
        {
            return Frame.OfReason(FrameKind.Refusal, malformed.Message);
        }
        catch (TimeoutException)
        {
            // This can overtake the caller's own timeout, so it must look the same.
            var timeout = new TimeoutException("The silo that forwarded the call has no response in time. The call may have run.");
            return new(FrameKind.Response, 0, 0, serializer.SerializeToArray(Response.FromException(timeout)));
        }
    }

    public void Dispose() => ended.Cancel();

    // A gateway has no span of its own, because the application's filters skip it. A call outside any trace starts none.
    private static Activity? StartSpan(RelayedCall call)
    {
        if (!GlobalGrainMetrics.Spans.HasListeners())
        {
            return null;
        }

        var parent = Activity.Current is null ? FindTraceOf(call) : default;
        var hasParent = Activity.Current is not null || parent != default;
        return hasParent ? GlobalGrainMetrics.Spans.StartActivity("relay", ActivityKind.Client, parent) : null;
    }

    private static ActivityContext FindTraceOf(RelayedCall call)
    {
        return ActivityContext.TryParse(Entry("traceparent"), Entry("tracestate"), isRemote: true, out var parent) ? parent : default;

        string? Entry(string key) => Array.Find(call.Context, one => one.Key == key).Value as string;
    }

    private static Frame LostOn(SiloRecord peer, RelayLink link) =>
        Frame.OfReason(FrameKind.Lost, $"the link to cluster '{peer.Cluster}' has ended: {link.Failure}");

    private static string DescribeRefusal(SiloRecord peer, RelayLink link)
    {
        var why = link.Failure ?? (link.IsAnswering ? "its link takes no more calls" : "it has not answered yet");
        return $"the relay of cluster '{peer.Cluster}' at {peer.Relay} cannot be reached: {why}";
    }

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
