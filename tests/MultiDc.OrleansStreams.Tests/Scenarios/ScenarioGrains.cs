using Orleans.Concurrency;
using Orleans.Metadata;
using Orleans.Streams.Core;

namespace MultiDc.OrleansStreams.Tests.Scenarios;

public interface IPassiveSink : IGrainWithGuidKey;

public interface IGenericSink<T> : IGrainWithGuidKey;

public interface IRefusingSink : IGrainWithGuidKey;

public interface IGuidSink : IGrainWithGuidKey;

public interface IIntegerSink : IGrainWithIntegerKey;

public interface IGuidCompoundSink : IGrainWithGuidCompoundKey;

public interface IIntegerCompoundSink : IGrainWithIntegerCompoundKey;

public interface IRegexSink : IGrainWithStringKey;

public interface IPredicateSink : IGrainWithStringKey;

public interface IMappedSink : IGrainWithStringKey;

public interface IWorkerSink : IGrainWithStringKey;

public interface ICheckpointSink : IGrainWithStringKey;

public interface IBatchSink : IGrainWithStringKey;

public interface IImplicitParty : IPartyGrain;

public interface IWorkerParty : IPartyGrain;

[GenerateSerializer]
public abstract record Shape;

[GenerateSerializer]
public sealed record Circle([property: Id(0)] int Radius) : Shape;

/// <summary>Accepts each subscription, and notes its items in the journal under the grain's id.</summary>
public abstract class Sink : Grain, IStreamSubscriptionObserver
{
    protected Journal Journal => ServiceProvider.GetRequiredService<Journal>();

    public static string KeyOf(IAddressable grain) => $"{grain.GetGrainId()}";

    public virtual Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<object>().ResumeAsync(new Recorder(Journal, KeyOf(this)));
}

public sealed class PassiveSink : Sink, IPassiveSink;

public sealed class GenericSink<T> : Sink, IGenericSink<T>;

public sealed class RefusingSink : Sink, IRefusingSink
{
    public override Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>().UnsubscribeAsync();
}

[ImplicitStreamSubscription("scenario.guid")]
public sealed class GuidSink : Sink, IGuidSink;

[ImplicitStreamSubscription("scenario.guid")]
public sealed class GuidCompoundSink : Sink, IGuidCompoundSink;

[ImplicitStreamSubscription("scenario.integer")]
public sealed class IntegerSink : Sink, IIntegerSink;

[ImplicitStreamSubscription("scenario.integer")]
public sealed class IntegerCompoundSink : Sink, IIntegerCompoundSink;

[RegexImplicitStreamSubscription(@"^scenario\.room:\d+$"), ImplicitStreamSubscription("scenario.room:1")]
public sealed class RegexSink : Sink, IRegexSink;

[ImplicitStreamSubscription(typeof(HallPredicate))]
public sealed class PredicateSink : Sink, IPredicateSink;

[ImplicitStreamSubscription("scenario.mapped", nameof(FirstPartMapper))]
public sealed class MappedSink : Sink, IMappedSink;

[StatelessWorker(2), ImplicitStreamSubscription("scenario.worker")]
public sealed class WorkerSink : Sink, IWorkerSink;

/// <summary>Notes one line for each batch.</summary>
[ImplicitStreamSubscription("scenario.batch")]
public sealed class BatchSink : Sink, IBatchSink
{
    public override Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<string>()
        .ResumeAsync(batch => Journal.AddAsync(KeyOf(this), string.Join(' ', batch.Select(static one => one.Item))));
}

/// <summary>Stores the token of each item that begins with "saved", and resumes from it.</summary>
[ImplicitStreamSubscription("scenario.checkpoint")]
public sealed class CheckpointSink([PersistentState("tokens")] IPersistentState<List<StreamSequenceToken>> tokens) : Sink, ICheckpointSink
{
    public override Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync(OnNextAsync, tokens.State.LastOrDefault());

    private async Task OnNextAsync(string item, StreamSequenceToken? token)
    {
        if (item.StartsWith("saved", StringComparison.Ordinal))
        {
            tokens.State.Add(token!);
            await tokens.WriteStateAsync();
        }

        await Journal.AddAsync(KeyOf(this), item);
    }
}

/// <summary>Attaches to its implicit subscriptions by subscribing on activation.</summary>
[ImplicitStreamSubscription(Space)]
public sealed class ImplicitParty(IGrainContext context) : PartyGrain(context), IImplicitParty, IGrainBase
{
    public const string Space = "scenario.activation";

    public async Task OnActivateAsync(CancellationToken token)
    {
        var key = $"{GrainContext.GrainId.Key}";
        await SubscribeAsync(this.GetStreamProvider(ScenarioWorld.Ours).GetStream<string>(Space, key), key);
        await SubscribeAsync(this.GetStreamProvider(ScenarioWorld.Memory).GetStream<string>(Space, key), key);
    }
}

[StatelessWorker(2)]
public sealed class WorkerParty(IGrainContext context) : PartyGrain(context), IWorkerParty;

public sealed class HallPredicate : IStreamNamespacePredicate
{
    public string PredicatePattern => ConstructorStreamNamespacePredicateProvider.FormatPattern(typeof(HallPredicate), null);

    public bool IsMatch(string streamNamespace) => streamNamespace.StartsWith("scenario.hall", StringComparison.Ordinal);
}

public sealed class FirstPartMapper : IStreamIdMapper
{
    public IdSpan GetGrainKeyId(GrainBindings grainBindings, StreamId streamId) => IdSpan.Create(streamId.GetKeyAsString().Split('+')[0]);
}
