namespace MultiDc.OrleansProviders;

/// <summary>Something that commits atomically with a grain's state: a <see cref="Deadline"/>, or an event for a MultiDc stream.</summary>
public abstract class WriteEffect
{
    internal WriteEffect()
    {
    }

    /// <summary>Checks all effects of one write that have this class, and returns a write that includes them.</summary>
    internal abstract Func<Task> AddTo(Func<Task> write, WriteEffect[] effects, Orleans.Core.IStorage storage, bool clears);
}
