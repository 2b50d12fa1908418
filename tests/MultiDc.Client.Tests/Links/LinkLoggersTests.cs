using Microsoft.Extensions.Logging;
using MultiDc.Routing.Links;

namespace MultiDc.Client.Tests.Links;

public sealed class LinkLoggersTests
{
    [Theory]
    [InlineData(LogLevel.Information, LogLevel.Debug)]
    [InlineData(LogLevel.Warning, LogLevel.Debug)]
    [InlineData(LogLevel.Error, LogLevel.Debug)]
    [InlineData(LogLevel.Critical, LogLevel.Critical)]
    public void What_the_client_inside_a_link_says_is_no_news_of_the_application(LogLevel said, LogLevel expected)
    {
        using var log = new LogLines();
        using var factory = new LoggerFactory([log]);
        var logger = new LinkLoggers(factory).CreateLogger("Microsoft.Hosting.Lifetime");
        logger.Log(said, default, "Application started", null, static (text, _) => text);
        Assert.Equal([(expected, "Application started")], log.Records.Select(static line => (line.Level, line.Message)));
    }
}
