using Microsoft.Extensions.Logging;

namespace MultiDc.Routing.Certificates;

/// <summary>
/// The certificates of a process, which can be exchanged while it runs. The files are read again regularly. New ones are used for new
/// connections. If they cannot be used, a warning is logged, and the process keeps those that it has.
/// </summary>
internal sealed partial class CertificateFiles : IDisposable
{
    /// <summary>How often the files are read again.</summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Files that have changed are read again after this time, and used if they have not changed meanwhile. Before, somebody may be writing
    /// them.
    /// </summary>
    public static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan WarnBefore = TimeSpan.FromDays(30);
    private static readonly TimeSpan WarnAgain = TimeSpan.FromDays(1);

    private readonly CertificatePaths paths;
    private readonly CertificateDemand demand;
    private readonly TimeProvider time;
    private readonly ILogger logger;
    private readonly ITimer timer;
    private readonly Lock reading = new();
    private CertificateTexts used;
    private CertificateTexts? next;
    private (CertificateTexts? Texts, CertificateFault Fault)? told;
    private DateTimeOffset warnedAt;
    private volatile CertificateSet current;
    private volatile string? problem;

    /// <param name="paths">The files.</param>
    /// <param name="demand">What the certificate must be good for.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">The log.</param>
    /// <exception cref="CertificateFileException">They cannot be used. The message is for operators.</exception>
    public CertificateFiles(CertificatePaths paths, CertificateDemand demand, TimeProvider time, ILogger logger)
    {
        (this.paths, this.demand, this.time, this.logger) = (paths, demand, time, logger);
        used = CertificateTexts.Read(paths);
        current = CertificateSet.Create(paths, used, demand, time.GetUtcNow());
        InUse = new(() => Current, time, Random.Shared.NextDouble);
        WarnOfEnd();
        WarnOfReaders();
        timer = time.CreateTimer(static files => ((CertificateFiles)files!).Look(), this, Period, Period);
    }

    /// <summary>What to use for a new connection.</summary>
    public CertificateSet Current => current;

    /// <summary>Why the files, as they were last read, cannot be used. The process would not start with them. Null if they can.</summary>
    public string? Problem => problem;

    /// <summary>The certificates of others, in open connections.</summary>
    public CertificatesInUse InUse { get; }

    public void Dispose() => timer.Dispose();

    /// <summary>Reads the files again, unless an earlier call still does: their disk may hang, and each call would keep a thread.</summary>
    public void Look()
    {
        if (!reading.TryEnter())
        {
            return;
        }

        try
        {
            WarnOfEnd();
            if (TryExchange())
            {
                WarnOfReaders();
                LogExchanged(logger, paths.Certificate, current.OwnEnd);
                InUse.CheckAll();
            }
        }
        finally
        {
            reading.Exit();
        }
    }

    private bool TryExchange()
    {
        try
        {
            var texts = CertificateTexts.Read(paths);
            if (texts == used)
            {
                (next, told) = (null, null);
                problem = null;
                return false;
            }

            if (texts != next)
            {
                next = texts;
                timer.Change(Settling, Period);
                return false;
            }

            current = CertificateSet.Create(paths, texts, demand, time.GetUtcNow());
            (used, next, told) = (texts, null, null);
            problem = null;
            return true;
        }
        catch (CertificateFileException exception)
        {
            problem = exception.Message;

            // The files are tried again: a certificate may become valid, or the second file of a pair may arrive.
            if (told != (next, exception.Fault))
            {
                told = (next, exception.Fault);
                LogRefused(logger, exception.Message, current.OwnEnd);
            }

            return false;
        }
    }

    private void WarnOfEnd()
    {
        var now = time.GetUtcNow();
        var isOwn = current.OwnEnd <= current.AuthorityEnd;
        var end = isOwn ? current.OwnEnd : current.AuthorityEnd;
        if (end - now < WarnBefore && now - warnedAt >= WarnAgain)
        {
            warnedAt = now;
            LogEnding(
                logger, isOwn ? "The certificate" : "The CA of the certificate", paths.Certificate,
                end > now ? $"ends in {(end - now).Days} days" : "has ended", end);
        }
    }

    // A group may read it: some systems mount keys in this way.
    private void WarnOfReaders()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        try
        {
            // Of the file itself, if the path is a link.
            using var file = File.OpenHandle(paths.Key);
            if ((File.GetUnixFileMode(file) & (UnixFileMode.OtherRead | UnixFileMode.OtherWrite)) != 0)
            {
                LogReadable(logger, paths.Key);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // It has just been read, so somebody exchanges it now. It will be looked at again then.
        }
    }

    [LoggerMessage(
        3022, LogLevel.Warning, "{What} in {File} {Ends}, on {End:u}. Its connections end then: exchange it")]
    private static partial void LogEnding(ILogger logger, string what, string file, string ends, DateTimeOffset end);

    [LoggerMessage(3026, LogLevel.Warning, "All users of this machine can use the private key in {File}: run 'chmod o= {File}'")]
    private static partial void LogReadable(ILogger logger, string file);

    [LoggerMessage(3020, LogLevel.Information, "New certificates are used for new connections. The one in {File} is valid until {End:u}")]
    private static partial void LogExchanged(ILogger logger, string file, DateTimeOffset end);

    [LoggerMessage(
        3021, LogLevel.Warning,
        "New certificates are not used: {Reason}. The process keeps those that it has, which are valid until {End:u}")]
    private static partial void LogRefused(ILogger logger, string reason, DateTimeOffset end);
}
