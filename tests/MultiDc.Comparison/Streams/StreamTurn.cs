using Microsoft.Extensions.DependencyInjection;
using MultiDc.Client;
using MultiDc.Comparison.Servers.Grain;

namespace MultiDc.Comparison.Streams;

/// <summary>Runs one workload on one system, and waits for all its events.</summary>
internal sealed class StreamTurn(StreamApplication application, StreamWorkload workload, int producers, TimeSpan timeout, TimeProvider time)
{
    // Undelivered events of all producers together. It is the default size of a pulling agent's cache.
    private const int Backlog = 4096;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    // Agents confirm their last events at their next poll, and MultiDc saves its cursors within a second. Neither may slow the next turn.
    private TimeSpan SettlingTime => TimeSpan.FromSeconds(application.IsPeer || workload.Operation != StreamOperation.Publish ? 0.3 : 1.2);

    private int Producers => workload.IsPaced ? 1 : producers;

    public async Task<StreamResult> RunAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        await application.SetPollingAsync(isOn: true);

        // One event from each producer activates the streams and their consumers.
        var activation = await MeasureAsync(TimeSpan.Zero, cancellationToken);
        var result = await MeasureAsync(duration, cancellationToken);
        await Task.Delay(SettlingTime, time, cancellationToken);
        await application.SetPollingAsync(isOn: false);
        application.Ledgers.Clear();
        return result with { Missing = result.Missing + activation.Missing };
    }

    private async Task<StreamResult> MeasureAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var stuck = AddLedger(release.Task);
        ProducerLedger[] ledgers = [.. Enumerable.Range(0, Producers).Select(_ => AddLedger(Task.CompletedTask))];
        var storeBefore = application.ReadStoreTime();
        var applicationBefore = Environment.CpuUsage.TotalTime;
        var start = time.GetTimestamp();
        await Task.WhenAll([FillStuckStreamAsync(), .. ledgers.Select(ProduceAsync)]);
        var applicationTime = Environment.CpuUsage.TotalTime - applicationBefore;
        var storeTime = application.ReadStoreTime() - storeBefore;
        release.SetResult();
        await stuck.WaitForBacklogBelowAsync(1, timeout, cancellationToken);
        return new(application.Name, workload.Name, [.. ledgers.SelectMany(static ledger => ledger.GetMilliseconds())])
        {
            Elapsed = time.GetElapsedTime(start, ledgers.Max(static ledger => ledger.LastArrival)),
            ApplicationTime = applicationTime,
            StoreTime = storeTime,
            Missing = stuck.Missing + ledgers.Sum(static ledger => ledger.Missing),
            Duplicates = stuck.Duplicates + ledgers.Sum(static ledger => ledger.Duplicates),
        };

        bool IsRunning() => time.GetElapsedTime(start) < duration && !cancellationToken.IsCancellationRequested;

        async Task ProduceAsync(ProducerLedger ledger, int producer)
        {
            // Otherwise a send that completes synchronously would delay the start of the other producers.
            await Task.Yield();
            var send = CreateSender(producer, cancellationToken);
            do
            {
                var item = ledger.CreateEvent();
                await send(item);
                if (workload.Operation != StreamOperation.Publish)
                {
                    ledger.RecordArrival(item);
                }

                // Waiting for the delivery instead would publish each event just after a poll, which is a peer's worst case.
                if (workload.IsPaced)
                {
                    await Task.Delay(Pause, time, cancellationToken);
                }
            }
            while (await ledger.WaitForBacklogBelowAsync(Backlog / Producers, timeout, cancellationToken) && IsRunning());

            await ledger.WaitForBacklogBelowAsync(1, timeout, cancellationToken);
        }

        async Task FillStuckStreamAsync()
        {
            while (workload.HasStuckConsumer && IsRunning())
            {
                await application.GetStream(0, "stuck").OnNextAsync(stuck.CreateEvent());
            }
        }
    }

    private ProducerLedger AddLedger(Task handlerGate)
    {
        var ledger = new ProducerLedger(time) { HandlerGate = handlerGate, PayloadBytes = workload.PayloadBytes };
        application.Ledgers[ledger.Id] = ledger;
        return ledger;
    }

    private Func<TimedEvent, Task> CreateSender(int producer, CancellationToken cancellationToken)
    {
        var silo = application.SiloOf(producer);
        switch (workload.Operation)
        {
            case StreamOperation.Put:
                var keyspace = silo.GetRequiredService<IMultiDcClient>().Keyspace("default");
                return async item => await keyspace.PutAsync("bench/put", item.Payload, cancellationToken: cancellationToken);
            case StreamOperation.WriteState:
                var grain = silo.GetRequiredService<IGrainFactory>().GetGrain<IEntryGrain>($"bench/{producer}");
                return item => grain.PutAsync(item.Payload);
            default:
                var stream = application.GetStream(producer, workload.SharesStream ? "shared" : $"{producer}");
                return item => stream.OnNextAsync(item);
        }
    }
}
