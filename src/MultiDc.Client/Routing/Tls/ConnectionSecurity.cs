using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;

namespace MultiDc.Routing.Tls;

/// <summary>
/// Secures the connections of a process as its <see cref="TlsSettings"/> say: those that it opens, and those that a silo accepts. Every
/// connection uses the certificates of the moment at which it begins.
/// </summary>
internal sealed class ConnectionSecurity : IDisposable
{
    private readonly MultiDcTopologyOptions options;
    private readonly TlsSettings settings;
    private readonly CertificateFiles? files;
    private readonly TimeProvider time;
    private readonly HandshakeLimit limit = new();
    private readonly TlsReport report;

    private ConnectionSecurity(
        MultiDcTopologyOptions options, CertificateDemand demand, TimeProvider time, LinkMetrics metrics, ILoggerFactory loggers)
    {
        (this.options, settings, this.time) = (options, options.Tls, time);
        files = settings.IsOn ? new(settings.Paths, demand, time, loggers.CreateLogger<CertificateFiles>()) : null;
        report = new(new(metrics.Meter, files, limit, time), time, loggers.CreateLogger<ConnectionSecurity>());
    }

    /// <summary>The certificates. Null if TLS is off.</summary>
    public CertificateFiles? Files => files;

    /// <summary>True if this process opens its connections with TLS.</summary>
    public bool Dials => files is not null && settings.Dials;

    /// <summary>Secures the connections of a client.</summary>
    /// <param name="options">A valid topology.</param>
    /// <param name="time">The clock.</param>
    /// <param name="metrics">Where metrics belong.</param>
    /// <param name="loggers">The log.</param>
    /// <exception cref="CertificateFileException">The certificates cannot be used. The message is for operators.</exception>
    public static ConnectionSecurity OfClient(
        MultiDcTopologyOptions options, TimeProvider time, LinkMetrics metrics, ILoggerFactory loggers) =>
        new(options, CertificateDemand.OfClient, time, metrics, loggers);

    /// <summary>Secures the connections of a silo.</summary>
    /// <inheritdoc cref="OfClient"/>
    public static ConnectionSecurity OfSilo(
        MultiDcTopologyOptions options, TimeProvider time, LinkMetrics metrics, ILoggerFactory loggers) =>
        new(options, options.Tls.DemandOfSilo(options.Datacenter), time, metrics, loggers);

    /// <summary>Ends reading the files. Connections go on.</summary>
    public void Dispose() => files?.Dispose();

    /// <summary>A middleware for connections that this process opens to its own Orleans cluster.</summary>
    public Func<ConnectionDelegate, ConnectionDelegate> OpenToOwnCluster() => OpenTo(ServerNames.LocalIn(options));

    /// <summary>A middleware for connections that this process opens to the silos of a datacenter.</summary>
    public Func<ConnectionDelegate, ConnectionDelegate> OpenTo(DatacenterOptions datacenter)
    {
        var names = ServerNames.InClusterOf(options, datacenter);
        return next => connection => files is null || !settings.Dials
            ? NoticeReader.RunAsync(connection, next)
            : OpenAsync(files.Current, new([CertificateUsage.Server], names), connection, next);
    }

    /// <summary>
    /// A middleware for connections that others open to a port of this silo. A client's certificate is not enough for the port for silos.
    /// </summary>
    public Func<ConnectionDelegate, ConnectionDelegate> Accept(SiloPort port)
    {
        if (files is null)
        {
            return static next => next;
        }

        var demand = port == SiloPort.Gateway ? CertificateDemand.OfClient
            : CertificateDemand.OfSilo([.. ServerNames.InClusterOf(options, ServerNames.LocalIn(options))]);
        var security = new PortSecurity(port, demand, settings, files, limit, report, time);
        return next => connection => security.AcceptAsync(connection, next);
    }

    /// <summary>
    /// A middleware for connections to the silos of an application, which have the certificates of users. It requires TLS in every mode.
    /// The next middleware must check whose <see cref="PeerCertificate"/> it is.
    /// </summary>
    public Func<ConnectionDelegate, ConnectionDelegate> OpenToUser() =>
        next => connection => OpenAsync(files!.Current, CertificateDemand.OfClient, connection, next);

    /// <summary>The counterpart of <see cref="OpenToUser"/>, for a port of an application's silo.</summary>
    public Func<ConnectionDelegate, ConnectionDelegate> AcceptUsers(SiloPort port)
    {
        var security = new PortSecurity(port, CertificateDemand.OfClient, new() { Mode = TlsMode.Require }, files!, limit, report, time);
        return next => connection => security.AcceptAsync(connection, next);
    }

    /// <summary>Encrypts a connection to a silo on this thread. Null if this process opens connections without TLS.</summary>
    /// <param name="plain">The connection.</param>
    /// <param name="datacenter">Whose silo it is. Null: it is in this process's own Orleans cluster.</param>
    public Stream? EncryptBlocking(Stream plain, DatacenterOptions? datacenter)
    {
        if (files is null || !settings.Dials)
        {
            return null;
        }

        var names = ServerNames.InClusterOf(options, datacenter ?? ServerNames.LocalIn(options));
        return new Handshake(files.Current, CertificateUsage.Server, new([CertificateUsage.Server], names), time.GetUtcNow()).Dial(plain);
    }

    /// <summary>Encrypts a connection that does not belong to Orleans. Returns it unchanged if TLS is not used.</summary>
    /// <param name="plain">The connection.</param>
    /// <param name="datacenter">Whose silo it is. Null: it is in this process's own Orleans cluster.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="TlsException">The silo's certificate is refused.</exception>
    public Task<Stream> EncryptAsync(Stream plain, DatacenterOptions? datacenter, CancellationToken cancellationToken) =>
        EncryptAsync(plain, datacenter, tellsRefusal: true, cancellationToken);

    /// <summary>The same, with the choice whether a silo is told that its certificate is refused, which it logs as a warning.</summary>
    public async Task<Stream> EncryptAsync(
        Stream plain, DatacenterOptions? datacenter, bool tellsRefusal, CancellationToken cancellationToken)
    {
        if (!Dials)
        {
            return plain;
        }

        var names = ServerNames.InClusterOf(options, datacenter ?? ServerNames.LocalIn(options));
        var handshake = new Handshake(files!.Current, CertificateUsage.Server, new([CertificateUsage.Server], names), time.GetUtcNow());
        var encrypted = await handshake.DialAsync(plain, cancellationToken).ConfigureAwait(false);
        if (handshake.Problem is not { } problem)
        {
            return encrypted;
        }

        await using (encrypted.ConfigureAwait(false))
        {
            if (tellsRefusal)
            {
                // The silo logs the reason if it still listens. It may have refused this end too, and closed the connection.
                var telling = encrypted.WriteAsync(RefusalNotice.Encode($"your certificate {problem.Text}"), cancellationToken).AsTask();
                await telling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        throw new TlsException($"its certificate {problem.Text}", isMistake: true);
    }

    private async Task OpenAsync(
        CertificateSet certificates, CertificateDemand demand, ConnectionContext connection, ConnectionDelegate next)
    {
        var handshake = new Handshake(certificates, CertificateUsage.Server, demand, time.GetUtcNow());

        // A silo that has no time for a handshake says so without encryption.
        await NoticeReader.RunAsync(connection, opened => handshake.RunAsync(opened, async encrypted =>
        {
            if (handshake.Problem is { } problem)
            {
                await RefusalNotice.SendAsync(encrypted, $"your certificate {problem.Text}", time).ConfigureAwait(false);
                throw new TlsException($"its certificate {problem.Text}", isMistake: true);
            }

            using var use = files!.InUse.Add(
                handshake.Origin!, withdrawn => connection.Abort(new($"its certificate {withdrawn.Text}")),
                CertificatesInUse.Renewal.Of(certificates, connection));
            await NoticeReader.RunAsync(encrypted, next).ConfigureAwait(false);
        })).ConfigureAwait(false);
        if (!handshake.IsDone)
        {
            var cause = handshake.Failure?.GetBaseException();
            throw cause as TlsException ?? new TlsException(
                "it closed the connection instead of encrypting it: perhaps TLS is off there (MultiDc:Tls)"
                + ", or it is a load balancer whose silos are down"
                + (cause is null ? "" : $", or: {cause.Message.Trim()}"), isMistake: false);
        }
    }
}
