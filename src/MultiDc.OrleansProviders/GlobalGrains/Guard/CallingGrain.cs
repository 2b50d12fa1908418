using Orleans.Metadata;

namespace MultiDc.OrleansProviders.GlobalGrains.Guard;

/// <summary>
/// Tells which global grain is calling when its code has left the grain's scheduler, for example in <c>Task.Run</c>. Orleans starts an
/// activation's message loop right after it creates the instance, so what is set there flows into every method of the grain.
/// </summary>
internal sealed class CallingGrain : IConfigureGrainTypeComponents
{
    private static readonly AsyncLocal<Ownership?> Current = new();

    /// <summary>Null outside global grains, and in background work that has outlived its activation.</summary>
    public static GrainId? Id => Current.Value is { IsValid: true } ownership ? ownership.Grain : null;

    /// <summary>The activation that makes a call, if it is global.</summary>
    public static Ownership? Of(IOutgoingGrainCallContext call) => call.SourceContext?.GetComponent<Ownership>() ?? Current.Value;

    /// <summary>The same, but null in background work that has outlived its activation.</summary>
    public static Ownership? OriginOf(IOutgoingGrainCallContext call) =>
        call.SourceContext?.GetComponent<Ownership>() ?? (Current.Value is { IsValid: true } ownership ? ownership : null);

    public void Configure(GrainType grainType, GrainProperties properties, GrainTypeSharedContext shared)
    {
        if (shared.GetComponent<IGrainActivator>() is { } inner)
        {
            shared.SetComponent<IGrainActivator>(new Activator(inner));
        }
    }

    private sealed class Activator(IGrainActivator inner) : IGrainActivator
    {
        public object CreateInstance(IGrainContext context)
        {
            Current.Value = context.GetComponent<Ownership>();
            return inner.CreateInstance(context);
        }

        public ValueTask DisposeInstance(IGrainContext context, object instance) => inner.DisposeInstance(context, instance);
    }
}
