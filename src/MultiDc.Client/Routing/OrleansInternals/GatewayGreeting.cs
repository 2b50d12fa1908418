using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;

namespace MultiDc.Routing.OrleansInternals;

/// <summary>Learns which silo is behind a gateway from its connection preamble, which the Orleans client reads but does not keep.</summary>
internal sealed class GatewayGreeting(SerializerSessionPool sessions)
{
    private const uint SiloAddressField = 2;

    private volatile Observer? latest;

    /// <summary>The address of the silo within its cluster. Null while no connection is open.</summary>
    public SiloAddress? Silo => latest is { IsClosed: false } open ? open.Silo : null;

    /// <summary>Whether the gateway's greeting has arrived on a connection, which may be closed by now.</summary>
    public static bool WasReceivedOn(ConnectionContext connection) => connection.Features.Get<Observer>()?.Silo is not null;

    /// <summary>The middleware. It must run after TLS.</summary>
    public ConnectionDelegate Watch(ConnectionDelegate next) => async connection =>
    {
        var observer = new Observer(this, connection);
        connection.Transport = observer;
        connection.Features.Set(observer);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            observer.IsClosed = true;
        }
    };

    private SiloAddress? Parse(ReadOnlySequence<byte> preamble)
    {
        using var session = sessions.GetSession();
        var reader = Reader.Create(preamble, session);
        reader.ReadFieldHeader();
        var id = 0u;
        for (var field = reader.ReadFieldHeader(); !field.IsEndBaseOrEndObject; field = reader.ReadFieldHeader())
        {
            id += field.FieldIdDelta;
            if (id == SiloAddressField)
            {
                return session.CodecProvider.GetCodec<SiloAddress>().ReadValue(ref reader, field);
            }

            reader.ConsumeUnknownField(field);
        }

        return null;
    }

    /// <summary>Looks at the input until the preamble is complete, and then removes itself from the connection.</summary>
    private sealed class Observer(GatewayGreeting greeting, ConnectionContext connection) : PipeReader, IDuplexPipe
    {
        private readonly IDuplexPipe inner = connection.Transport;

        public SiloAddress? Silo { get; private set; }

        public bool IsClosed { get; set; }

        public PipeReader Input => this;

        public PipeWriter Output => inner.Output;

        public override async ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            var read = await inner.Input.ReadAsync(cancellationToken).ConfigureAwait(false);
            var bytes = new SequenceReader<byte>(read.Buffer);
            if (connection.Transport == this && bytes.TryReadLittleEndian(out int length) && length > 0
                && bytes.TryReadExact(length, out var preamble))
            {
                connection.Transport = inner;
                Silo = greeting.Parse(preamble);
                greeting.latest = this;
            }

            return read;
        }

        public override bool TryRead(out System.IO.Pipelines.ReadResult result) => inner.Input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => inner.Input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => inner.Input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => inner.Input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => inner.Input.Complete(exception);
    }
}
