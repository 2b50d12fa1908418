using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MultiDc.Consul.Services;

/// <summary>Runs one HTTP or TCP check. It stays within its networks, uses no proxy, and tells only the status of an answer.</summary>
internal sealed class Prober(CheckNetworks networks, TimeProvider time)
{
    private const int MaxRedirects = 10;

    /// <summary>Where the check connects. Null if its target is not well formed.</summary>
    public static Uri? TargetOf(CheckKind kind, Probe probe) =>
        Uri.TryCreate(kind == CheckKind.Tcp ? $"tcp://{probe.Target}" : probe.Target, UriKind.Absolute, out var uri)
        && uri is { Port: > 0, Host.Length: > 0 } && (kind == CheckKind.Tcp || uri.Scheme is "http" or "https") ? uri : null;

    public static string? DescribeProblem(CheckKind kind, Probe probe) => TargetOf(kind, probe) is null
            ? $"\"{probe.Target}\" is not of the form {(kind == CheckKind.Tcp ? "host:port" : "http://host:port/path")}"
        : probe.Header.Keys.Append(probe.Method).Any(static name => name.Length == 0 || !name.All(IsOfToken))
            ? "Method and the names in Header may have only letters, digits, '-' and '_'"
        : probe.Header.Values.Any(
            static values => values?.All(static value => value?.All(static one => one is >= ' ' and <= '~') == true) != true)
            ? "the values in Header may have only printable ASCII"
        : null;

    public async Task<(CheckStatus Status, string Output)> RunAsync(CheckDefinition check, CancellationToken cancellationToken)
    {
        var probe = check.Probe!;

        // A native client may have stored it, without the checks of a registration.
        if (DescribeProblem(check.Kind, probe) is { } problem)
        {
            return (CheckStatus.Critical, problem);
        }

        var target = TargetOf(check.Kind, probe)!;

        // A URL may have a password.
        var what = check.Kind == CheckKind.Tcp
            ? $"TCP connect {target.Authority}" : $"HTTP {probe.Method} {target.Scheme}://{target.Authority}{target.AbsolutePath}";
        using var timeout = new CancellationTokenSource(check.Timeout, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            if (check.Kind == CheckKind.Tcp)
            {
                await using var connection = await ConnectAsync(target, ended.Token);
                return (CheckStatus.Passing, $"{what}: Success");
            }

            var status = await FollowAsync(target, probe, ended.Token);
            return (status is >= 200 and < 300 ? CheckStatus.Passing : status == 429
                ? CheckStatus.Warning : CheckStatus.Critical, $"{what}: {status}");
        }
        catch (Exception exception)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // Other messages may quote the answer.
            var reason = timeout.IsCancellationRequested ? $"no answer within {GoDuration.Format(check.Timeout)}"
                : exception.GetBaseException() is SocketException or UnauthorizedAccessException ? exception.GetBaseException().Message
                : (exception.InnerException as HttpRequestException ?? exception) is HttpRequestException failed
                    ? failed.HttpRequestError.ToString()
                : exception.GetType().Name;
            return (CheckStatus.Critical, $"{what}: {reason}");
        }
    }

    private async Task<int> FollowAsync(Uri target, Probe probe, CancellationToken cancellationToken)
    {
        for (var redirects = 0; ; redirects++)
        {
            var (status, location) = await SendAsync(target, probe, cancellationToken);
            if (!probe.FollowsRedirects || redirects == MaxRedirects || status is not (301 or 302 or 303 or 307 or 308)
                || !Uri.TryCreate(target, location, out var next) || next.Scheme is not ("http" or "https"))
            {
                return status;
            }

            // Headers may have secrets for the first host.
            probe = next.Host == target.Host ? probe : probe with { Header = [] };
            (target, probe) = (next, status >= 307 || probe.Method == "HEAD" ? probe : probe with { Method = "GET", Body = "" });
        }
    }

    private async Task<(int Status, Uri? Location)> SendAsync(Uri target, Probe probe, CancellationToken cancellationToken)
    {
        using var client = new HttpMessageInvoker(new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            UseCookies = false,
            MaxResponseDrainSize = 0,
            ConnectCallback = (_, stop) => OpenAsync(target, probe, stop),
        });

        // .NET would take the name for TLS from the header Host. So it gets a stream that is encrypted already.
        using var request = new HttpRequestMessage(new(probe.Method), new UriBuilder(target) { Scheme = "http" }.Uri);
        request.Content = probe.Body.Length > 0 ? new ByteArrayContent(Encoding.UTF8.GetBytes(probe.Body)) : null;
        foreach (var (name, values) in probe.Header.Where(static header => !IsOfFraming(header.Key)))
        {
            _ = request.Headers.TryAddWithoutValidation(name, values)
                || request.Content?.Headers.TryAddWithoutValidation(name, values) == true;
        }

        if (!request.Headers.Contains("Host"))
        {
            var host = target.HostNameType == UriHostNameType.IPv6 ? target.Host : target.IdnHost;
            request.Headers.TryAddWithoutValidation("Host", target.IsDefaultPort ? host : $"{host}:{target.Port}");
        }

        if (target.UserInfo.Length > 0 && !request.Headers.Contains("Authorization"))
        {
            request.Headers.Authorization =
                new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(target.UserInfo))));
        }

        if (!request.Headers.Contains("User-Agent"))
        {
            request.Headers.TryAddWithoutValidation("User-Agent", "Consul Health Check");
        }

        // The console and this API trust requests from their own machine, unless they have this header.
        request.Headers.TryAddWithoutValidation("Via", "1.1 multidc-check");
        using var response = await client.SendAsync(request, cancellationToken);
        return ((int)response.StatusCode, response.Headers.Location);
    }

    private async ValueTask<Stream> OpenAsync(Uri target, Probe probe, CancellationToken cancellationToken)
    {
        var plain = await ConnectAsync(target, cancellationToken);
        if (target.Scheme == "http")
        {
            return plain;
        }

        var host = probe.Header.FirstOrDefault(static one => one.Key.Equals("Host", StringComparison.OrdinalIgnoreCase)).Value;
        var named = host is [var first, ..] && Uri.TryCreate($"https://{first}", UriKind.Absolute, out var uri) ? uri : target;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = probe.TlsServerName.Length > 0 ? probe.TlsServerName : named.IdnHost,
            RemoteCertificateValidationCallback = (_, _, _, errors) => probe.TlsSkipVerify || errors == SslPolicyErrors.None,

            // Otherwise .NET would fetch what the certificate names, from any address.
            CertificateChainPolicy = new() { DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck },
        };
        var secure = new SslStream(plain);
        try
        {
            await secure.AuthenticateAsClientAsync(options, cancellationToken);
            return secure;
        }
        catch (Exception exception)
        {
            await secure.DisposeAsync();
            throw new HttpRequestException(HttpRequestError.SecureConnectionError, inner: exception);
        }
    }

    // The address is tested after its name is resolved, and that same address is used.
    private async Task<NetworkStream> ConnectAsync(Uri target, CancellationToken cancellationToken)
    {
        var resolved = IPAddress.TryParse(target.DnsSafeHost, out var literal)
            ? [literal] : await Dns.GetHostAddressesAsync(target.IdnHost, cancellationToken);
        IPAddress[] allowed = [.. resolved.Where(networks.Allows)];
        if (allowed.Length == 0)
        {
            throw new UnauthorizedAccessException("its address is not in CheckNetworks");
        }

        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(allowed, target.Port, cancellationToken);
            return new(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static bool IsOfToken(char one) => char.IsAsciiLetterOrDigit(one) || one is '-' or '_';

    private static bool IsOfFraming(string header) => header.ToLowerInvariant() is "content-length" or "transfer-encoding";
}
