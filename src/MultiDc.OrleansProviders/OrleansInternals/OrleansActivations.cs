using System.Collections;
using System.Reflection;
using MultiDc.Client.OrleansInternals;
using Orleans.Core;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.OrleansInternals;

/// <summary>What Orleans keeps for an activation, besides the instance of its class.</summary>
internal static class OrleansActivations
{
    public static readonly NamedPackage Package = new(OrleansRuntime.Package.Name);

    private const string ActivationName = "Orleans.Runtime.ActivationData";

    private static readonly NamedType Activation = Package.Declare(ActivationName);
    private static readonly NamedMember Gate = Activation.Value<Lock>("_lock");
    private static readonly NamedMember Timers = Activation.Value<IReadOnlyCollection<IGrainTimer>>("Timers");
    private static readonly NamedMember KeepAliveUntil = Activation.Value<DateTime>("KeepAliveUntil");
    private static readonly NamedMember GrainRuntime = Activation.Value<IGrainRuntime>("GrainRuntime");
    private static readonly NamedMember CollectionAgeLimit = Activation.Value<TimeSpan>("CollectionAgeLimit");
    private static readonly NamedMember Extras = Activation.Value<IDictionary>("_extras");
    private static readonly NamedMember ScheduleOperation = Activation.Method("ScheduleOperation", typeof(object));
    private static readonly NamedMember CancelCommand = Package.Declare($"{ActivationName}+Command").Method("Cancel");

    private static readonly NamedMember NewDelay =
        Package.Declare($"{ActivationName}+Command+Delay").Method(ConstructorInfo.ConstructorName, typeof(TimeSpan));

    private static readonly NamedType State = Package.Declare(typeof(StateStorageBridge<>).FullName!);
    private static readonly NamedMember SharedOfState = State.Value<object>("_shared");
    private static readonly NamedMember GrainOfState = State.Value<IGrainContext>("_grainContext");
    private static readonly NamedType Shared = Package.Declare("Orleans.Core.StateStorageBridgeShared`1");
    private static readonly NamedMember StateName = Shared.Value<string>("Name");
    private static readonly NamedMember StateStorage = Shared.Value<IGrainStorage>("Store");

    /// <summary>How long the activation may be idle before it is collected. Infinite if it never is.</summary>
    public static TimeSpan IdleTimeoutOf(IGrainContext grain) => CollectionAgeLimit.Get<TimeSpan>(grain);

    /// <summary>True after <c>DelayDeactivation</c>, and for a class with <c>[KeepAlive]</c>.</summary>
    public static bool IsKeptAlive(IGrainContext grain) => IdleTimeoutOf(grain) == Timeout.InfiniteTimeSpan
        || KeepAliveUntil.Get<DateTime>(grain) > GrainRuntime.Get<IGrainRuntime>(grain).TimeProvider.GetUtcNow().UtcDateTime;

    public static bool HasTimers(IGrainContext grain)
    {
        lock (Gate.Get<Lock>(grain))
        {
            return Timers.Get<IReadOnlyCollection<IGrainTimer>?>(grain) is { Count: > 0 };
        }
    }

    /// <summary>The components that were set for this activation, including its grain extensions.</summary>
    public static object[] ComponentsOf(IGrainContext grain)
    {
        lock (Gate.Get<Lock>(grain))
        {
            return Extras.Get<IDictionary?>(grain) is { } extras ? [.. extras.Keys.OfType<Type>().Select(key => extras[key]!)] : [];
        }
    }

    /// <summary>
    /// Keeps <c>OnDeactivateAsync</c> from beginning until a task has completed. No stage of the lifecycle stops before that method, so
    /// this queues a delay ahead of the deactivation. Call it from <see cref="IActivationWorkingSetObserver.OnDeactivating"/>.
    /// </summary>
    public static async Task DelayDeactivationAsync(IGrainContext grain, Task until)
    {
        var delay = NewDelay.Construct(Timeout.InfiniteTimeSpan);
        ScheduleOperation.Invoke(grain, delay);
        await until.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        CancelCommand.Invoke(delay);
    }

    /// <summary>True for Orleans' own implementations of <c>IPersistentState</c>, and of the state of <c>Grain&lt;T&gt;</c>.</summary>
    public static bool IsState(object? value) => value is IStorage && value.GetType().Assembly == Package.Assembly;

    /// <summary>Null unless the state is Orleans' own.</summary>
    public static IGrainContext? GrainOf(IStorage state) => IsState(state) ? GrainOfState.Get<IGrainContext>(state) : null;

    /// <summary>The state must be Orleans' own.</summary>
    public static (string Name, IGrainStorage Storage) PlaceOf(IStorage state)
    {
        var shared = SharedOfState.Get<object>(state);
        return (StateName.Get<string>(shared), StateStorage.Get<IGrainStorage>(shared));
    }
}
