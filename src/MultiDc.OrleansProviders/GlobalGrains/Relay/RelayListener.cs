using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.GlobalGrains.Records;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Serves the links of other silos. It reads no frame before it has found the certificate in a silo's record.</summary>
internal sealed partial class RelayListener(
    RelayIdentity identity, ApplicationWatch watch, CallReceiver receiver, RelayLinks links, Serializer serializer, ILocalSiloDetails silo,
    IOptions<EndpointOptions> endpoints, IOptions<MultiDcGlobalGrainOptions> options, ILogger<RelayListener> logger)
    : IRelayListener, IDisposable
{
    private const int MaxHandshakes = 256;
    private const int OverheadBytesOfCall = 1024;
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromMinutes(1);

    // The deliveries of streams stay open while their handlers run. Those that hang must not keep all other calls out.
    private static readonly TimeSpan OpenEndedCall = TimeSpan.FromHours(1);
    private static readonly TimeSpan OpenEndedHold = TimeSpan.FromSeconds(10);

    // Deliveries and one-way calls have more time than this.
    private static readonly TimeSpan LongestAwaitedCall = RelayedCall.OneWayTimeout / 2;

    private readonly CancellationTokenSource ended = new();
    private readonly ConcurrentDictionary<Task, bool> connections = new();
    private TcpListener? listener;
    private volatile bool isStopped;
    private volatile bool refusesDetours;
    private int awaitedCalls;
    private int handshakes;
    private long receivedBytes;
    private long? warnedAt;

    /// <summary>True while a caller in another silo waits for an answer from this one.</summary>
    public bool HasAwaitedCalls => Volatile.Read(ref awaitedCalls) > 0;

    public void Start()
    {
        var endpoint = options.Value.RelayEndpoint ?? new((endpoints.Value.SiloListeningEndpoint ?? silo.SiloAddress.Endpoint).Address, 0);
        try
        {
            listener = new(endpoint);
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                listener.Server.DualMode = true;
            }

            listener.Start();
        }
        catch (SocketException exception)
        {
            throw new OrleansConfigurationException($"The relay cannot listen at {endpoint}: {exception.Message}. Check RelayEndpoint.");
        }

        Task.Run(() => AcceptAsync(listener)).Ignore();
    }

    public SiloRecord Describe(string lease)
    {
        var bound = (IPEndPoint)listener!.LocalEndpoint;
        var isNamed = options.Value.RelayEndpoint?.Address is { } given && !given.Equals(IPAddress.Any) && !given.Equals(IPAddress.IPv6Any);
        var advertised = options.Value.AdvertisedRelayEndpoint ?? (isNamed ? bound : new(silo.SiloAddress.Endpoint.Address, bound.Port));
        return new(lease, silo.ClusterId, silo.SiloAddress.ToParsableString(), $"{advertised}", identity.Hash);
    }

    /// <summary>A stopping silo refuses the calls to its own cluster anyway.</summary>
    public void RefuseDetours() => refusesDetours = true;

    /// <summary>Takes no new links, and waits until the other silos have closed theirs.</summary>
    public Task StopAsync()
    {
        isStopped = true;
        listener?.Dispose();
        return Task.WhenAll(connections.Keys);
    }

    public void Dispose()
    {
        StopAsync().Ignore();
        ended.Cancel();
    }

    private async Task AcceptAsync(TcpListener port)
    {
        while (!isStopped)
        {
            try
            {
                ServeAsync(await port.AcceptSocketAsync()).Ignore();
            }
            catch (SocketException exception) when (!isStopped)
            {
                Warn(null, exception);
                await Task.Delay(AcceptPause);
            }
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        if (await IdentifyAsync(socket, stream) is not { } peer)
        {
            return;
        }

        // Those of the frame that is arriving. Zero if it has got no memory.
        long reservedBytes = 0;
        var (connection, running) = (new FrameConnection(stream, Admit), new ConcurrentDictionary<long, CancellationTokenSource>());
        var served = connection.RunAsync(Receive, ended.Token);
        connections[served] = true;

        // The caller's silo logs why a link has ended.
        await served.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        connections.TryRemove(served, out _);
        Release(reservedBytes);

        bool Admit(FrameKind kind, int bodyBytes)
        {
            if (kind is FrameKind.Heartbeat or FrameKind.Cancel || !TryReserve(bodyBytes + OverheadBytesOfCall))
            {
                return false;
            }

            reservedBytes = bodyBytes + OverheadBytesOfCall;
            return true;
        }

        void Receive(Frame frame)
        {
            if (frame.Kind == FrameKind.Cancel)
            {
                running.GetValueOrDefault(frame.Number)?.CancelAsync().Ignore();
            }
            else if (frame.Kind != FrameKind.Heartbeat)
            {
                AnswerAsync(frame).Ignore();
            }
        }

        async Task AnswerAsync(Frame frame)
        {
            var bytes = Interlocked.Exchange(ref reservedBytes, 0);
            var awaited = frame.TimeoutMilliseconds <= LongestAwaitedCall.TotalMilliseconds ? 1 : 0;
            Interlocked.Add(ref awaitedCalls, awaited);
            try
            {
                var deciding = DecideAsync(frame, isFull: bytes == 0);
                var limit = frame.TimeoutMilliseconds > OpenEndedCall.TotalMilliseconds ? OpenEndedHold : Timeout.InfiniteTimeSpan;
                await ((Task)deciding).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Release(bytes);
                var answer = await deciding;
                running.TryRemove(frame.Number, out _);
                connection.TrySend(answer with { Number = frame.Number });
            }
            finally
            {
                Interlocked.Add(ref awaitedCalls, -awaited);
            }
        }

        Task<Frame> DecideAsync(Frame frame, bool isFull)
        {
            if (!watch.View.Certificates.Contains(peer))
            {
                return RefuseAsync("the caller's silo has no lease");
            }

            if (isFull || connection.IsFull)
            {
                return RefuseAsync(Frame.Overloaded);
            }

            if (frame.Kind != FrameKind.Forward)
            {
                return RunAsync(frame, running);
            }

            return refusesDetours
                ? RefuseAsync("the silo that would forward the call is stopping")
                : links.ForwardAsync(frame, AllowCancellation(frame, running));
        }
    }

    private static Task<Frame> RefuseAsync(string why) => Task.FromResult(Frame.OfReason(FrameKind.Refusal, why));

    private static CancellationToken AllowCancellation(Frame frame, ConcurrentDictionary<long, CancellationTokenSource> running) =>
        (running[frame.Number] = new()).Token;

    private bool TryReserve(long bytes)
    {
        if (Interlocked.Add(ref receivedBytes, bytes) - bytes < options.Value.MaxReceivedBytes)
        {
            return true;
        }

        Release(bytes);
        return false;
    }

    private void Release(long bytes) => Interlocked.Add(ref receivedBytes, -bytes);

    private async Task<string?> IdentifyAsync(Socket socket, SslStream stream)
    {
        var from = socket.RemoteEndPoint;
        using var patience = new CancellationTokenSource(RelayLink.ConnectPatience);
        try
        {
            if (Interlocked.Increment(ref handshakes) > MaxHandshakes)
            {
                throw new IOException($"{MaxHandshakes} handshakes are running");
            }

            socket.NoDelay = true;
            await stream.AuthenticateAsServerAsync(identity.AsServer(), patience.Token);
            var peer = RelayIdentity.HashOf(stream.RemoteCertificate);
            if (!watch.View.Certificates.Contains(peer) && !(await watch.RefreshAsync(patience.Token)).Certificates.Contains(peer))
            {
                throw new AuthenticationException("no silo of this application has that certificate");
            }

            await stream.WriteAsync(new[] { Frame.Version }, patience.Token);
            return peer;
        }
        catch (Exception exception)
        {
            Warn(from, exception);
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref handshakes);
        }
    }

    private async Task<Frame> RunAsync(Frame frame, ConcurrentDictionary<long, CancellationTokenSource> running)
    {
        Attempt attempt;
        try
        {
            var call = serializer.Deserialize<RelayedCall>(frame.Body)!;
            RequestContext.Clear();
            Activity.Current = null;
            Array.ForEach(call.Context, static entry => RequestContext.Set(entry.Key, entry.Value));
            var cancellation = call.Request is { IsCancellable: false } ? CancellationToken.None : AllowCancellation(frame, running);
            call.Begin(TimeSpan.FromMilliseconds(frame.TimeoutMilliseconds), cancellation);
            attempt = await receiver.ReceiveAsync(frame.Kind, call);
        }
        catch (Exception exception)
        {
            attempt = new(Response.FromException(exception));
        }

        return attempt.Response is { } response
            ? new(FrameKind.Response, 0, 0, Serialize(response))
            : Frame.OfReason(FrameKind.Refusal, attempt.Refusal);
    }

    private byte[] Serialize(Response response)
    {
        try
        {
            return Frame.Checked(serializer.SerializeToArray(response));
        }
        catch (Exception exception)
        {
            var message = $"The call has run, but its response cannot be sent: {exception.Message} {response.Exception?.Message}";
            return serializer.SerializeToArray(Response.FromException(new InvalidOperationException(message.TrimEnd())));
        }
    }

    // Strangers must not fill the log.
    private void Warn(EndPoint? from, Exception exception)
    {
        var isDue = warnedAt is not { } last || Stopwatch.GetElapsedTime(last) > WarningPeriod;
        warnedAt = isDue ? Stopwatch.GetTimestamp() : warnedAt;
        LogRefused(logger, isDue ? LogLevel.Warning : LogLevel.Debug, from, exception.Message);
    }

    [LoggerMessage(EventId = 6358, Message = "The relay has not accepted a connection from {Address}: {Reason}")]
    private static partial void LogRefused(ILogger logger, LogLevel level, EndPoint? address, string reason);
}
