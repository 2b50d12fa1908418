using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;

/// <summary>Where the writer or reader of an exact copy is. After an exception, it still points to the value that caused it.</summary>
internal sealed class ExactCursor
{
    public StatePath Path { get; set; } = StatePath.Root;

    /// <summary>The type whose constructor, accessor or converter is running.</summary>
    public TypeShape? Running { get; set; }

    /// <summary>The fields whose initial value a read has replaced.</summary>
    public HashSet<StateMember> Restored { get; } = [];
}
