using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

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

    public void Dispose() => current = outer;
}
