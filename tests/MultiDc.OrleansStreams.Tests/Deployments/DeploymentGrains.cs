using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders;
using MultiDc.OrleansStreams.Provider;
using MultiDc.OrleansStreams.Tests.Clusters;
using Orleans.Concurrency;
using Orleans.Configuration;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Deployments;

public interface ISleeper : IGrainWithStringKey
{
    Task SleepAsync();
}

public interface IForgetful : IGrainWithStringKey
{
    Task VisitAsync();
}

[GrainType("deployments.worker.global"), GlobalGrain, OnWorkers, ImplicitStreamSubscription(Space)]
public sealed class GlobalWorker : ImplicitListener
{
    public const string Space = "deployments.global";
}

[GrainType("deployments.worker.cluster"), OnWorkers, ImplicitStreamSubscription(Space)]
public sealed class ClusterWorker : ImplicitListener
{
    public const string Space = "deployments.cluster";
}

/// <summary>Answers after its caller's timeout.</summary>
[GlobalGrain]
public sealed class Sleeper : Grain, ISleeper
{
    public Task SleepAsync() => Task.Delay(DeploymentWorld.ResponseTimeout * 2);
}

/// <summary>Subscribes on every activation, and never unsubscribes.</summary>
public sealed class Forgetful(Journal journal) : Grain, IForgetful
{
    public const string Space = "deployments.news";

    public async Task VisitAsync()
    {
        var key = this.GetPrimaryKeyString();
        await this.GetStreamProvider("hasty").GetStream<string>(Space, key).SubscribeAsync(static (_, _) => Task.CompletedTask);
        DeactivateOnIdle();
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken) => journal.AddAsync($"{this.GetPrimaryKeyString()}/up", 1);
}

/// <summary>Does what each item says, and notes when it begins.</summary>
[GlobalGrain, ImplicitStreamSubscription(Space)]
public sealed class Obedient(Journal journal) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public const string Space = "deployments.obedient";

    private string Key => this.GetPrimaryKeyString();

    public static Task ReleaseAsync(Journal journal, string key) => journal.AddAsync($"{key}/released", true);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync(HandleAsync, error => journal.AddAsync(Key, error.GetType().Name));

    private async Task HandleAsync(string item, StreamSequenceToken? token)
    {
        await journal.AddAsync(Key, item);
        if (item == "outlast the timeout")
        {
            DeactivateOnIdle();
            await Task.Delay(DeploymentWorld.ResponseTimeout * 2);
        }
        else if (item == "call a sleeper")
        {
            await GrainFactory.GetGrain<ISleeper>(World.NewKey("eu")).SleepAsync();
        }

        while (item == "hang" && journal[$"{Key}/released"] is [])
        {
            await Task.Delay(50);
        }
    }
}

[StatelessWorker(4), ImplicitStreamSubscription(Space)]
public sealed class SlowWorker(Journal journal) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public const string Space = "deployments.slow";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().ResumeAsync(HandleAsync);

    private async Task HandleAsync(string item, StreamSequenceToken? token)
    {
        await journal.AddAsync(this.GetPrimaryKeyString(), $"{token}");
        await Task.Delay(DeploymentWorld.ResponseTimeout * 2);
    }
}

/// <summary>A user in the request context that only the cluster us can read.</summary>
[Immutable]
public sealed record ForeignUser(string Name)
{
    [GenerateSerializer, Alias("deployments.user")]
    internal record struct Surrogate([property: Id(0)] string Name);

    [RegisterConverter]
    internal sealed class Converter(IOptions<ClusterOptions> cluster) : IConverter<ForeignUser, Surrogate>
    {
        public ForeignUser ConvertFromSurrogate(in Surrogate surrogate) =>
            cluster.Value.ClusterId == "us" ? new(surrogate.Name) : throw new TypeLoadException("This process lacks the type.");

        public Surrogate ConvertToSurrogate(in ForeignUser value) => new(value.Name);
    }
}

/// <summary>Rejects the user mallory. A grain whose key contains "guarded" also rejects calls without a user.</summary>
public sealed class UserFilter : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context)
    {
        var user = (RequestContext.Get("user") as ForeignUser)?.Name ?? RequestContext.Get("user");
        var needsUser = context.Grain is Obedient && $"{context.TargetId.Key}".Contains("guarded", StringComparison.Ordinal);
        var isForbidden = context.Grain is IStreamSubscriptionObserver or ClientConsumer
            && (user is "mallory" || (needsUser && user is null));
        return isForbidden ? throw new UnauthorizedAccessException($"'{user}' is not welcome.") : context.Invoke();
    }
}
