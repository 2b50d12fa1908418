using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using MultiDc.Grains;
using MultiDc.Routing.Certificates;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Identity;

/// <summary>The certificate with which a process logs in.</summary>
/// <param name="Certificate">The certificate, with its private key.</param>
/// <param name="Intermediates">The authorities between it and the root.</param>
internal sealed record LoginCertificate(X509Certificate2 Certificate, X509Certificate2Collection Intermediates)
{
    /// <summary>
    /// What the process also presents when it secures its connections. Silos may know only the root, so the authorities between come along,
    /// in whatever file they are.
    /// </summary>
    public static LoginCertificate Of(CertificateSet certificates) =>
        new(certificates.Own, [.. certificates.Context.IntermediateCertificates]);
}

/// <summary>
/// Logs this process in by its certificate, at any datacenter. It renews the ticket after half of its lifetime, in the background, and
/// whenever a silo refuses it.
/// </summary>
/// <param name="links">The connections to the datacenters.</param>
/// <param name="certificate">Returns the certificate that is valid now.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed partial class CertificateTickets(
    IDatacenterLinks links, Func<LoginCertificate> certificate, TimeProvider time, ILogger<CertificateTickets> logger) : ITicketSource
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    // A request waits no longer than this for a new ticket. Then the router tries again.
    private static readonly TimeSpan RenewalPatience = TimeSpan.FromMilliseconds(500);

    // Systems that do not log anybody in, and those that refuse this certificate, are not asked for every request.
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Lock starting = new();
    private volatile Login last = new(null, null, TimeSpan.Zero, 0);
    private Task<Login>? running;
    private long startedAt;
    private string? told;

    private sealed record Login(byte[]? Ticket, string? Problem, TimeSpan Lifetime, long At, bool IsAnswered = true);

    public byte[]? Current
    {
        get
        {
            var now = last;
            if (now.Ticket is not null && time.GetElapsedTime(now.At) > now.Lifetime / 2)
            {
                _ = LogInAsync();
            }

            return now.Ticket;
        }
    }

    public async ValueTask<byte[]?> GetAsync(CancellationToken cancellationToken) =>
        Current ?? (await LogInAsync().WaitAsync(cancellationToken).ConfigureAwait(false)).Ticket;

    public async ValueTask<byte[]?> GetFirstAsync()
    {
        if (Current is { } ticket)
        {
            return ticket;
        }

        if (last.Problem is not null)
        {
            return null;
        }

        try
        {
            return (await LogInAsync().WaitAsync(RenewalPatience, time).ConfigureAwait(false)).Ticket;
        }
        catch (TimeoutException)
        {
            // The silo says whether it needs a ticket.
            return null;
        }
    }

    public async ValueTask<Renewal> RenewAsync(byte[]? refused, CancellationToken cancellationToken)
    {
        // Another request may have renewed it already.
        if (last is { Ticket: { } another } && another != refused)
        {
            return new(another, null);
        }

        try
        {
            var login = await LogInAsync().WaitAsync(RenewalPatience, time, cancellationToken).ConfigureAwait(false);
            if (login.Ticket is not null && login.Ticket == refused)
            {
                // The last login was only a moment ago, perhaps just before a clock step.
                return new(null, "a silo has refused the latest login", IsFinal: false);
            }

            return login.Ticket is { } renewed ? new(renewed, null) : new(null, login.Problem, login.IsAnswered);
        }
        catch (TimeoutException)
        {
            return new(null, "the login is not finished", IsFinal: false);
        }
    }

    // All callers wait for the same login.
    private Task<Login> LogInAsync()
    {
        lock (starting)
        {
            if (running is null || (running.IsCompleted && time.GetElapsedTime(startedAt) >= RetryPause))
            {
                startedAt = time.GetTimestamp();
                running = Task.Run(LogInAnywhereAsync);
            }

            return running;
        }
    }

    private async Task<Login> LogInAnywhereAsync()
    {
        string? problem = null;
        var isAnswered = false;
        foreach (var datacenter in links.Datacenters.OrderBy(one => links.TryGetLink(one, out var link) && link.IsUp ? 0 : 1)
            .ThenBy(one => one == links.Local ? 0 : 1))
        {
            try
            {
                if (links.TryGetLink(datacenter, out var link) && link.TryGetGrain<IAccessGrain>(datacenter.Value, out var silo))
                {
                    var login = await LogInAtAsync(silo).ConfigureAwait(false);
                    if (login.Ticket is not null)
                    {
                        told = null;
                        return last = login;
                    }

                    (problem, isAnswered) = (login.Problem, true);
                }
            }
            catch (Exception exception)
            {
                problem ??= $"datacenter {datacenter} did not answer the login: {exception.Message}";
            }
        }

        // Silos that were only slow have not refused the certificate. So requests try again until their time is over.
        var failed = Failed(problem ?? "no datacenter is connected") with { IsAnswered = isAnswered };
        if (told != failed.Problem)
        {
            told = failed.Problem;
            LogNoLogin(logger, failed.Problem!);
        }

        // An earlier ticket may still hold.
        return last.Ticket is null ? last = failed : failed;
    }

    private async Task<Login> LogInAtAsync(IAccessGrain silo)
    {
        var nonce = (await silo.BeginLoginAsync().WaitAsync(CallTimeout, time).ConfigureAwait(false)).Nonce;
        if (nonce.IsEmpty)
        {
            return Failed("the silos trust no authority (MultiDc:Tls), so nobody can log in");
        }

        var own = certificate();
        byte[] signature;
        try
        {
            signature = LoginSignature.Create(own.Certificate, nonce.Span);
        }
        catch (CryptographicException exception)
        {
            return Failed(exception.Message);
        }

        ImmutableArray<ReadOnlyMemory<byte>> chain = [.. own.Intermediates.Prepend(own.Certificate).Select(
            static ReadOnlyMemory<byte> (one) => one.RawData)];
        var begunAt = time.GetTimestamp();
        var reply = await silo.LoginAsync(new(nonce, chain, signature)).WaitAsync(CallTimeout, time).ConfigureAwait(false);
        return reply.Refusal is { } refusal ? Failed(refusal.Detail)
            : new(reply.Ticket.ToArray(), null, reply.Lifetime, begunAt);
    }

    private Login Failed(string problem) => new(null, problem, TimeSpan.Zero, time.GetTimestamp());

    [LoggerMessage(4010, LogLevel.Warning, "This process cannot log in: {Problem}")]
    private static partial void LogNoLogin(ILogger logger, string problem);
}
