using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>The context of one read or write. Newtonsoft.Json passes none to a contract's members, and works synchronously.</summary>
internal sealed class JsonCall : IDisposable
{
    [ThreadStatic]
    private static JsonCall? current;

    private readonly JsonCall? outer = current;
    private readonly TypeShapes shapes;

    public JsonCall(TypeShapes shapes)
    {
        this.shapes = shapes;
        current = this;
    }

    public static JsonCall Current => current!;

    public InitialFields InitialFields => field ??= new(shapes);

    /// <summary>True if a read has replaced the initial value of a field.</summary>
    public bool HasRestoredField { get; set; }

    /// <summary>The stored members that a read has not found in their classes.</summary>
    public List<SkippedMember> Skipped => field ??= [];

    public ObjectIds Ids => field ??= new();

    public StateWrite? Write { get; init; }

    public UnknownJsonWriter? UnknownWriter { get; set; }

    public void Dispose() => current = outer;
}
