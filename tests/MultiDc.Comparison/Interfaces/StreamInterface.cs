using MultiDc.Comparison.Streams;

namespace MultiDc.Comparison.Interfaces;

/// <summary>Events from their publication to their handlers, beside the two of Orleans' providers that flush on two servers.</summary>
internal static class StreamInterface
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static async Task<List<Load>> PrepareAsync(Stage stage) =>
    [
        .. await StartAsync(stage, Load.MultiDc, StreamProviders.MultiDc, stage["multidc"]),
        .. await StartAsync(stage, StateInterface.Postgres, "adonet-tuned", stage["postgres"]),
        .. await StartAsync(stage, "NATS", "nats-fsync", stage["nats"]),
    ];

    private static async Task<Load[]> StartAsync(Stage stage, string system, string provider, string connection)
    {
        var application = stage.Keep(new StreamApplication(provider, []));
        await application.AddSiloAsync(Stage.NextPort(), host => StreamProviders.Add(host, provider, connection), CancellationToken.None);
        return [LoadOf(256), LoadOf(16_000)];

        Load LoadOf(int bytes)
        {
            var workload = StreamWorkload.ManyStreams with { PayloadBytes = bytes };
            var turn = new StreamTurn(application, workload, Load.Callers, Timeout, TimeProvider.System);
            return new(new("Stream: publish and deliver", ValueLoads.Describe(bytes)), system, async duration =>
            {
                var result = await turn.RunAsync(duration, CancellationToken.None);
                Load.Require(result.Missing == 0, "acknowledged events have not reached their handlers");
                return result.Rate;
            });
        }
    }
}
