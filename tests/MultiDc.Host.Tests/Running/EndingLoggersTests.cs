using Microsoft.Extensions.Logging;
using MultiDc.Host.Silo;
using MultiDc.Testing.Cluster;

namespace MultiDc.Host.Tests.Running;

/// <summary>What a silo's log says of Orleans while the silo ends.</summary>
public sealed class EndingLoggersTests
{
    [Fact]
    public void Errors_of_Orleans_are_for_debugging_once_the_silo_is_told_to_end()
    {
        var log = new TestLog();
        using var ending = new CancellationTokenSource();
        using var real = LoggerFactory.Create(logging => log.AddTo(logging, "silo"));
        using var loggers = new EndingLoggers(real, ending.Token);
        var orleans = loggers.CreateLogger("Orleans.Messaging");
        var own = loggers.CreateLogger("MultiDc.Server.Pump.ReplicaPump");

        Say("before");
        ending.Cancel();
        Say("after");

        Assert.Equal(
            [
                "Messaging Error: before", "Messaging Critical: before", "ReplicaPump Error: before",
                "Messaging Critical: after", "ReplicaPump Error: after",
            ],
            log.Lines.Select(static line => line[(line.IndexOf("silo ", StringComparison.Ordinal) + "silo ".Length)..]));

        void Say(string text)
        {
            orleans.Log(LogLevel.Error, default, text, null, static (said, _) => said);
            orleans.Log(LogLevel.Critical, default, text, null, static (said, _) => said);
            own.Log(LogLevel.Error, default, text, null, static (said, _) => said);
        }
    }
}
