using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Serialization.Invocation;

namespace MultiDc.OrleansProviders.GlobalGrains.Relay;

/// <summary>Logs the failures of one-way calls, because nobody else learns of them.</summary>
internal static partial class OneWayCalls
{
    /// <summary>Returns the response that the caller gets at once.</summary>
    public static Response Watch(Task<Response> sent, RelayedCall call, IServiceProvider services)
    {
        WatchAsync(sent, call, services).Ignore();
        return Response.Completed;
    }

    private static async Task WatchAsync(Task<Response> sent, RelayedCall call, IServiceProvider services)
    {
        var method = call.Request.GetMethodName();
        Exception? failure;
        try
        {
            failure = (await sent.ConfigureAwait(false)).Exception;
        }
        catch (Exception exception)
        {
            failure = exception;
        }

        if (failure is not null)
        {
            LogFailed(services.GetRequiredService<ILogger<OutgoingFilter>>(), method, call.Target, failure.Message);
        }
    }

    [LoggerMessage(6357, LogLevel.Warning, "The one-way call {Method} to {Grain} has failed: {Reason}")]
    private static partial void LogFailed(ILogger logger, string method, GrainId grain, string reason);
}
