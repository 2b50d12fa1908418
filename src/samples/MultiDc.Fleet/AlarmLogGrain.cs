using MultiDc.OrleansProviders;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace MultiDc.Fleet;

/// <summary>Collects the alarms of all datacenters.</summary>
internal interface IAlarmLogGrain : IGrainWithStringKey
{
    /// <summary>Returns the most recent alarms, with the newest first.</summary>
    Task<Alarm[]> GetAsync();
}

/// <summary>The event that a device publishes when it falls silent.</summary>
[GenerateSerializer, Immutable]
internal sealed record Alarm([property: Id(0)] string Device, [property: Id(1)] DateTimeOffset LastReportAt)
{
    public const string Provider = "events";
    public const string Namespace = "alarms";
    public const string Key = "fleet";
}

[GenerateSerializer]
internal sealed class AlarmLog
{
    [Id(0)]
    public Alarm[] Recent { get; set; } = [];

    [Id(1)]
    public StreamSequenceToken? LastToken { get; set; }
}

/// <summary>It has one activation across all clusters. It stores each alarm with its token, so a repeated event changes nothing.</summary>
[GrainType("alarmlog"), GlobalGrain, ImplicitStreamSubscription(Alarm.Namespace)]
internal sealed class AlarmLogGrain([PersistentState("alarms")] IPersistentState<AlarmLog> log)
    : Grain, IAlarmLogGrain, IStreamSubscriptionObserver
{
    private const int KeptAlarms = 100;

    public Task<Alarm[]> GetAsync() => Task.FromResult(log.State.Recent);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<Alarm>().ResumeAsync(OnAlarmAsync);

    private async Task OnAlarmAsync(Alarm alarm, StreamSequenceToken? token)
    {
        if (token!.CompareTo(log.State.LastToken) <= 0)
        {
            return;
        }

        log.State.Recent = [alarm, .. log.State.Recent.Take(KeptAlarms - 1)];
        log.State.LastToken = token;
        await log.WriteStateAsync();
    }
}
