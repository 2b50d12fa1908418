using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace MultiDc.Testing.Certificates;

/// <summary>Connects to a port of a test's own process, and returns the first line that the port says before it hangs up.</summary>
public static class PortProbe
{
    /// <summary>How a port of Orleans begins its refusal. Orleans itself has then never seen the connection.</summary>
    public const string Refusal = "MultiDc refuses: ";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static async Task<string> GreetWithoutTlsAsync(IPEndPoint endpoint)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(endpoint);
        return await GreetAsync(client.GetStream(), static _ => Task.CompletedTask);
    }

    /// <param name="endpoint">The port.</param>
    /// <param name="certificateFile">A PEM file with a certificate and its key. Null: no certificate is shown.</param>
    public static async Task<string> GreetAsync(IPEndPoint endpoint, string? certificateFile)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(endpoint);
        await using var stream = new SslStream(client.GetStream());
        return await GreetAsync(stream, patience => stream.AuthenticateAsClientAsync(OptionsOf(certificateFile), patience));
    }

    /// <summary>Shows the certificate whichever CAs the server names, and accepts the server's.</summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("Security", "CA5359", Justification = "The server's checks are under test.")]
    public static SslClientAuthenticationOptions OptionsOf(string? certificateFile) => new()
    {
        TargetHost = "localhost",
        AllowTlsResume = false,
        RemoteCertificateValidationCallback = static (_, _, _, _) => true,
        ClientCertificateContext = certificateFile is null ? null : ContextOf(certificateFile),
    };

    private static SslStreamCertificateContext ContextOf(string file)
    {
        var chain = new X509Certificate2Collection();
        chain.ImportFromPemFile(file);
        return SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(file), [.. chain.Skip(1)], offline: true);
    }

    private static async Task<string> GreetAsync(Stream stream, Func<CancellationToken, Task> begin)
    {
        using var patience = new CancellationTokenSource(Patience);
        var (said, next) = (new List<byte>(), new byte[1]);
        try
        {
            await begin(patience.Token);
            await stream.WriteAsync("hello, this is a test\n"u8.ToArray(), patience.Token);
            while (await stream.ReadAsync(next, patience.Token) > 0 && next[0] != '\n')
            {
                said.Add(next[0]);
            }
        }
        catch (Exception exception) when (exception is IOException or AuthenticationException)
        {
            // A reset is one way to hang up.
        }

        return Encoding.UTF8.GetString([.. said]);
    }
}
