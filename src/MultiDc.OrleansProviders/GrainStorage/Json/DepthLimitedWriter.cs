using System.Runtime.CompilerServices;
using Newtonsoft.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Stops where the reader would. A property that always returns a new object would otherwise overflow the stack.</summary>
internal sealed class DepthLimitedWriter(TextWriter text, int? maxDepth) : JsonTextWriter(text)
{
    public override void WriteStartObject()
    {
        RequireRoom();
        base.WriteStartObject();
    }

    public override void WriteStartArray()
    {
        RequireRoom();
        base.WriteStartArray();
    }

    private void RequireRoom()
    {
        if (Top > maxDepth || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new JsonWriterException("The value is nested too deeply.");
        }
    }
}
