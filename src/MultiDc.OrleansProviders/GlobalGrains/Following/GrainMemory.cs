using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.OrleansProviders.Deadlines.Hosting;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Core;
using Orleans.Placement;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>
/// Looks into real activations. It knows what the next activation gets again: stored states, singleton services, and what Orleans and
/// MultiDc set up for every grain. Anything else counts as a loss.
/// </summary>
internal sealed partial class GrainMemory(IServiceProvider services, IServiceCollection registrations) : IGrainMemory
{
    private static readonly MethodInfo ReadState =
        typeof(GrainMemory).GetMethod(nameof(ReadStateAsync), BindingFlags.NonPublic | BindingFlags.Static)!;

    private readonly MultiDcGlobalGrainOptions options = services.GetRequiredService<IOptions<MultiDcGlobalGrainOptions>>().Value;
    private readonly ILogger logger = services.GetRequiredService<ILogger<GrainMemory>>();
    private readonly DeclaredStates states = new(services);
    private readonly InjectedServices injected = new(services, registrations);
    private readonly ConcurrentDictionary<Type, FollowPolicy> policies = new();

    public FollowPolicy PolicyOf(Type grainClass) => policies.GetOrAdd(grainClass, static (type, self) => self.ChoosePolicy(type), this);

    public Task<T> RunInTurnAsync<T>(IGrainContext grain, Func<T> function)
    {
        var turn = new Task<T>(function, TaskCreationOptions.RunContinuationsAsynchronously);
        grain.Scheduler.QueueTask(turn);
        return turn;
    }

    public string? FindLoss(IGrainContext grain)
    {
        if (OrleansActivations.HasTimers(grain))
        {
            return "it has a timer";
        }

        if (OrleansActivations.IsKeptAlive(grain))
        {
            return "it has asked to stay active";
        }

        if (Array.Find(OrleansActivations.ComponentsOf(grain), static one => !IsSetUpAgain(one)) is { } component)
        {
            return $"it has a {component.GetType().Name}";
        }

        var instance = grain.GrainInstance!;
        var singletons = injected.SingletonsOf(instance.GetType());
        return FieldsOf(instance).FirstOrDefault(field => !IsInjectedAgain(field.GetValue(instance))) is { } memory
            ? $"its field {memory.Name} holds neither a state nor a singleton service"
            : null;

        bool IsInjectedAgain(object? value) =>
            value is ILogger || value == grain || OrleansActivations.IsState(value) || (value is not null && singletons.Contains(value));
    }

    public async Task<Func<bool>> ReadStatesAsync(IGrainContext grain)
    {
        var instance = grain.GrainInstance!;
        var reads = FieldsOf(instance).Select(field => field.GetValue(instance)).Where(OrleansActivations.IsState).Distinct()
            .Select(state => ReadState.MakeGenericMethod(state!.GetType().GenericTypeArguments).Invoke(null, [state, grain.GrainId]))
            .Cast<Task<Func<bool>>>();
        var comparisons = await Task.WhenAll(reads).ConfigureAwait(false);
        return () => Array.TrueForAll(comparisons, static isStored => isStored());
    }

    // Outside the grain's scheduler, a storage reads as it does for a tool, and does not disturb the activation.
    private static async Task<Func<bool>> ReadStateAsync<T>(StateStorageBridge<T> state, GrainId grain)
    {
        var (name, storage) = OrleansActivations.PlaceOf(state);
        var stored = new GrainState<T>();
        await storage.ReadStateAsync(name, grain, stored).ConfigureAwait(false);
        return () => stored.ETag == state.Etag && ObjectGraphs.AreEqual(state.State, stored.State);
    }

    private static IEnumerable<FieldInfo> FieldsOf(object instance) =>
        GrainClasses.HierarchyOf(instance.GetType()).Where(static type => type != typeof(Grain)).SelectMany(GrainClasses.FieldsOf);

    private static bool IsSetUpAgain(object component)
    {
        if (component is IStateOutbox outbox)
        {
            return !outbox.HasUnsavedChanges;
        }

        var assembly = component.GetType().Assembly;
        var isOtherExtension = component is IGrainExtension and not DeadlineExtension;
        return !isOtherExtension && (assembly == typeof(GrainMemory).Assembly || assembly == typeof(Silo).Assembly);
    }

    private FollowPolicy ChoosePolicy(Type grain)
    {
        // Streams are immovable only for Orleans, which would migrate them with their memory.
        var isStream = states.AllClasses.GetValueOrDefault(StreamGrains.Type) == grain;
        var isImmovable = !isStream && grain.IsDefined(typeof(ImmovableAttribute), inherit: true);
        if (isImmovable || !(options.FollowCallers ?? options.FollowCallersOfStoredGrains))
        {
            return FollowPolicy.Never;
        }

        if (isStream || options.FollowCallers == true)
        {
            return FollowPolicy.Always;
        }

        if (FindDoubt(grain) is { } doubt)
        {
            LogStays(logger, grain, doubt);
            return FollowPolicy.Never;
        }

        return FollowPolicy.IfNothingIsLost;
    }

    private string? FindDoubt(Type grain)
    {
        try
        {
            // A class without a state keeps its data elsewhere, possibly in a singleton of this silo.
            return states.Of(grain) is [] ? "it has no stored state" : injected.FindDoubt(grain) ?? GrainClasses.FindDoubt(grain);
        }
        catch (Exception exception)
        {
            // A method that never runs may name a type whose assembly is missing.
            return $"its code cannot be read: {exception.Message}";
        }
    }

    [LoggerMessage(6385, LogLevel.Debug, "The grain class {Class} does not follow its callers, because {Reason}")]
    private static partial void LogStays(ILogger logger, Type @class, string reason);
}
