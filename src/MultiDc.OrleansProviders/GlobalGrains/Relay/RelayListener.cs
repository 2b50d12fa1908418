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

    private readonly CancellationTokenSource ended = new();
    private readonly ConcurrentDictionary<Task, bool> connections = new();
    private TcpListener? listener;
    private volatile bool isStopped;
    private int handshakes;
    private long receivedBytes;
    private long? warnedAt;

    public void Start()
    {
        var endpoint = options.Value.RelayEndpoint ?? new((endpoints.Value.SiloListeningEndpoint ?? silo.SiloAddress.Endpoint).Address, 0);
        try
        {
            listener = new(endpoint);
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

        await using var admitted = new AdmittedCalls(stream, TryReserve, Release);
        var (connection, running) = (new FrameConnection(admitted), new ConcurrentDictionary<long, CancellationTokenSource>());
        var served = connection.RunAsync(Receive, ended.Token);
        connections[served] = true;

        // The caller's silo logs why a link has ended.
        await served.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        connections.TryRemove(served, out _);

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
            var bytes = admitted.TakeReservation();
            var deciding = DecideAsync(frame, isFull: bytes == 0);
            var limit = frame.TimeoutMilliseconds > OpenEndedCall.TotalMilliseconds ? OpenEndedHold : Timeout.InfiniteTimeSpan;
            await ((Task)deciding).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Release(bytes);
            var answer = await deciding;
            running.TryRemove(frame.Number, out _);
            connection.TrySend(answer with { Number = frame.Number });
        }

        async Task<Frame> DecideAsync(Frame frame, bool isFull)
        {
            if (!watch.View.Certificates.Contains(peer))
            {
                return Frame.OfReason(FrameKind.Refusal, "the caller's silo has no lease");
            }

            if (isFull || connection.IsFull)
            {
                return Frame.OfReason(FrameKind.Refusal, Frame.Overloaded);
            }

            var cancellation = (running[frame.Number] = new()).Token;
            if (frame.Kind == FrameKind.Forward)
            {
                return await links.ForwardAsync(frame, cancellation);
            }

            var attempt = await RunAsync(frame, cancellation);
            return attempt.Response is { } response
                ? new(FrameKind.Response, 0, 0, Serialize(response))
                : Frame.OfReason(FrameKind.Refusal, attempt.Refusal);
        }
    }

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

    private async Task<Attempt> RunAsync(Frame frame, CancellationToken cancellation)
    {
        try
        {
            var call = serializer.Deserialize<RelayedCall>(frame.Body)!;
            RequestContext.Clear();
            Activity.Current = null;
            Array.ForEach(call.Context, static entry => RequestContext.Set(entry.Key, entry.Value));
            return await receiver.ReceiveAsync(frame.Kind, call.Begin(TimeSpan.FromMilliseconds(frame.TimeoutMilliseconds), cancellation));
        }
        catch (Exception exception)
        {
            return new(Response.FromException(exception));
        }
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

    /// <summary>
    /// Reserves the memory of each call before its reader sees the header and allocates the body. A call that gets none is passed on
    /// without its body, which is dropped as it arrives.
    /// </summary>
    internal sealed class AdmittedCalls(Stream inner, Func<long, bool> tryReserve, Action<long> release) : Stream
    {
        private const int DropBytes = 16 << 10;

        private readonly byte[] header = new byte[Frame.HeaderBytes];
        private byte[]? dropped;
        private ReadOnlyMemory<byte> restOfHeader;
        private int bytesToPass;
        private int bytesToDrop;
        private long reservedBytes;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        /// <summary>The bytes of the call that was just read, which the caller must release. Zero if it got none.</summary>
        public long TakeReservation() => Interlocked.Exchange(ref reservedBytes, 0);

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (restOfHeader.IsEmpty && bytesToPass > 0)
            {
                var passed = await inner.ReadAsync(buffer[..Math.Min(buffer.Length, bytesToPass)], cancellationToken);
                bytesToPass -= passed;
                return passed;
            }

            if (restOfHeader.IsEmpty && !await (bytesToDrop > 0 ? DropAsync(cancellationToken) : AdmitAsync(cancellationToken)))
            {
                return 0;
            }

            var count = Math.Min(buffer.Length, restOfHeader.Length);
            restOfHeader[..count].CopyTo(buffer);
            restOfHeader = restOfHeader[count..];
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        public override void Flush() => inner.Flush();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            release(TakeReservation());
            base.Dispose(disposing);
        }

        private async ValueTask<bool> AdmitAsync(CancellationToken cancellationToken)
        {
            if (await inner.ReadAtLeastAsync(header, header.Length, throwOnEndOfStream: false, cancellationToken) < header.Length)
            {
                return false;
            }

            var frame = Frame.ReadHeader(header, out var length);
            if (frame.Kind is not (FrameKind.Heartbeat or FrameKind.Cancel) && tryReserve(length + OverheadBytesOfCall))
            {
                (reservedBytes, bytesToPass) = (length + OverheadBytesOfCall, length);
            }
            else
            {
                frame.WriteHeader(header);
                bytesToDrop = length;
            }

            restOfHeader = header;
            return true;
        }

        // Each piece becomes a heartbeat, so that the other silo does not seem silent meanwhile.
        private async ValueTask<bool> DropAsync(CancellationToken cancellationToken)
        {
            dropped ??= new byte[DropBytes];
            var count = await inner.ReadAsync(dropped.AsMemory(0, Math.Min(DropBytes, bytesToDrop)), cancellationToken);
            bytesToDrop -= count;
            new Frame(FrameKind.Heartbeat, 0, 0, []).WriteHeader(header);
            restOfHeader = header;
            return count > 0;
        }
    }
}
