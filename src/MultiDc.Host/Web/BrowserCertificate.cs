using System.Net.Security;
using Microsoft.Extensions.Logging;
using MultiDc.Routing.Certificates;

namespace MultiDc.Host.Web;

/// <summary>
/// The certificate that visitors of a port see, if it is not the silo's own. The files are read again now and then, so they can be
/// exchanged while the silo runs.
/// </summary>
internal sealed partial class BrowserCertificate(PortCertificate files, TimeProvider time, ILogger<BrowserCertificate> logger)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(30);

    private volatile SslStreamCertificateContext current = files.Read();
    private long readAt = time.GetTimestamp();

    /// <summary>What to use for a new connection.</summary>
    public SslStreamCertificateContext Current
    {
        get
        {
            var before = Volatile.Read(ref readAt);
            if (time.GetElapsedTime(before) >= Period && Interlocked.CompareExchange(ref readAt, time.GetTimestamp(), before) == before)
            {
                try
                {
                    current = files.Read();
                }
                catch (CertificateFileException exception)
                {
                    LogKept(logger, files.Section, exception.Message);
                }
            }

            return current;
        }
    }

    [LoggerMessage(
        1254, LogLevel.Warning, "The port keeps its certificate, because the new {Section}:CertificateFile cannot be used: {Reason}")]
    private static partial void LogKept(ILogger logger, string section, string reason);
}
