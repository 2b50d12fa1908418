using System.Diagnostics;
using Microsoft.Extensions.Logging;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Runtime;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace MultiDc.OrleansStreams.Provider;

/// <summary>Passes events to an application's observer, which takes either single items or batches.</summary>
internal sealed class ObserverHandler<T>(
    DurableStream<T> stream, Consumer consumer, IAsyncObserver<T>? single, IAsyncBatchObserver<T>? batch) : IEventHandler
{
    private bool isFailing;

    public bool TakesBatches => batch is not null;

    public async Task HandleAsync(ArraySegment<DeliveredEvent> events)
    {
        var codec = stream.Provider.Codec;
        using var span = EventCodec.StartProcessing(stream.Name, events);
        try
        {
            codec.ImportContext(events[0].Event);
            if (batch is not null)
            {
                await batch.OnNextAsync([.. events.Select(one => new SequentialItem<T>(codec.ItemOf<T>(one.Event), TokenOf(one)))]);
            }
            else
            {
                await single!.OnNextAsync(codec.ItemOf<T>(events[0].Event), TokenOf(events[0]));
            }

            isFailing = false;
        }
        catch (Exception exception) when (span is not null)
        {
            span.SetStatus(ActivityStatusCode.Error, exception.Message);
            throw;
        }
    }

    public Task ReportAsync(Exception problem) => batch is not null ? batch.OnErrorAsync(problem) : single!.OnErrorAsync(problem);

    public void OnFailure(Exception exception)
    {
        var level = isFailing ? LogLevel.Debug : StreamLog.LevelOf(exception);
        stream.Provider.Context.Logger.HandlerFailed(level, exception, consumer.Name, stream.Name);
        isFailing = true;
        consumer.OnHandlerFailed(exception);
    }

    private static EventSequenceTokenV2 TokenOf(DeliveredEvent delivered) => new(delivered.Position.Number, delivered.Position.Index);
}
