using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Options;
using MultiDc.Client.OrleansInternals;
using MultiDc.Routing.Certificates;
using MultiDc.Server.Hosting;
using MultiDc.Server.OrleansInternals;
using Orleans.Connections.Security;
using Orleans.Metadata;

namespace MultiDc.Server.Access.Gateway;

/// <summary>The memory for arriving messages. Silos have a budget of their own, so that replication never waits for clients.</summary>
internal sealed class ReceiveMemory(
    GrainInterfaceTypeResolver interfaces, CertificateLogin login, IOptions<MultiDcOptions> options, TimeProvider time)
{
    private readonly byte[][] interfacesOfSilos =
    [
        .. typeof(ReceiveMemory).Assembly.GetTypes().Where(static type => type.IsInterface && type.IsAssignableTo(typeof(IGrain)))
            .Select(type => interfaces.GetGrainInterfaceType(type).Value.AsSpan().ToArray()),
    ];

    public ReceiveBudget OfClients { get; } = new(options.Value.Memory.ReceiveBytes, time);

    public ReceiveBudget OfSilos { get; } = new(options.Value.Memory.ReceiveBytes / 2, time);

    public IMessageMemory For(ConnectionContext connection) => new OfConnection(this, connection);

    // Without a certificate, only the message says who sends it.
    private bool IsFromSilo(ConnectionContext connection, ReadOnlySequence<byte> message)
    {
        if (options.Value.Tls.IsOn && connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate is { } certificate)
        {
            return CertificateCheck.FindInName(certificate, [.. login.SiloNames()]) is null;
        }

        Span<byte> head = stackalloc byte[MessageHead.MaxBytes];
        message.Slice(LimitedInput.LengthsBytes, head.Length).CopyTo(head);
        return MessageHead.IsCallOf(head, interfacesOfSilos);
    }

    private sealed class OfConnection(ReceiveMemory memory, ConnectionContext connection) : IMessageMemory
    {
        private ReceiveBudget.Share? share;

        public Task GrowAsync(ReadOnlySequence<byte> arrived, CancellationToken cancellationToken)
        {
            if (arrived.Length < ReceiveBudget.StepBytes)
            {
                return Task.CompletedTask;
            }

            share ??= (memory.IsFromSilo(connection, arrived) ? memory.OfSilos : memory.OfClients).Begin(Abort);
            return share.GrowAsync(arrived.Length, cancellationToken);
        }

        public void Release()
        {
            share?.Dispose();
            share = null;
        }

        private void Abort() => connection.Abort(new("A connection was ended: its large message made no progress while others waited"));
    }
}
