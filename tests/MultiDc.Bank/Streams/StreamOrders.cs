using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace MultiDc.Bank.Streams;

/// <summary>Carries out the orders of <c>multidc drill streams</c>. The name identifies this process as a producer.</summary>
internal sealed class StreamOrders(
    string name, IClusterClient client, EventFile events, ConsumerSettings settings, ILogger<StreamOrders> logger)
{
    private const int StreamsAtOnce = 64;

    private readonly List<StreamLoad> loads = [];
    private TimeSpan pause;

    /// <summary>
    /// "work HOME..." starts publishing to the stream that lasts for the whole drill, and "work-fast" does so at a higher rate. "switch
    /// STREAM" adds or replaces a second stream, and "rest" ends both. "hold COUNT" leaves an undelivered event in that many streams.
    /// "read STREAM" logs what its chain has stored.
    /// </summary>
    public async Task<string> ObeyAsync(string[] order)
    {
        switch (order)
        {
            case ["work" or "work-fast", .. var homes]:
                pause = TimeSpan.FromMilliseconds(order[0] == "work" ? 1000 : 250);
                await StartAsync($"{string.Join('/', homes)}/0");
                return "";
            case ["switch", var stream]:
                await StopAsync(kept: 1);
                await StartAsync(stream);
                return "";
            case ["rest"]:
                await StopAsync(kept: 0);
                return "";
            case ["successes"]:
                return string.Join(' ', loads.Select(static load => load.Successes));
            case ["hold", var count]:
                settings.HoldsWaitingEvents = true;
                await Parallel.ForAsync(
                    0, int.Parse(count), new ParallelOptions { MaxDegreeOfParallelism = StreamsAtOnce },
                    async (number, _) => await ProducerOf(StreamSetup.Waiting, $"waiting-{number}").PublishUntilAcknowledgedAsync());
                return "";
            case ["read", var stream]:
                await Task.WhenAll(ChainGrain.KeysFrom(stream).Select((key, link) => ReadAsync(stream, key, link)));
                return "";
            default:
                throw new ArgumentException($"'{string.Join(' ', order)}' is not an order");
        }
    }

    private Producer ProducerOf(string space, string key) =>
        new(name, client.GetStreamProvider(StreamSetup.Provider).GetStream<NumberedEvent>(space, key), events);

    private Task StartAsync(string stream)
    {
        loads.Add(new(ProducerOf(StreamSetup.Source, stream), pause, client, logger));
        return loads[^1].StartAsync();
    }

    private async Task StopAsync(int kept)
    {
        await Task.WhenAll(loads.Skip(kept).Select(static load => load.StopAsync()));
        loads.RemoveRange(kept, loads.Count - kept);
    }

    private async Task ReadAsync(string stream, string key, int link)
    {
        try
        {
            events.Write("counted", stream, $"{link} {await client.GetGrain<IChainGrain>(key).ReadRangesAsync()}");
        }
        catch (Exception exception)
        {
            // The drill asks again while anything is missing.
            StreamLoad.LogUnreachable(logger, stream, exception.GetBaseException().Message);
        }
    }
}
