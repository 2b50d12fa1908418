using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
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

    // The base class may copy the whole text before it writes any of it.
    public override void WriteValue(string? value)
    {
        StateTooLargeException.ThrowIfExceeded(value?.Length ?? 0);
        base.WriteValue(value);
    }

    public override void WriteValue(byte[]? value)
    {
        StateTooLargeException.ThrowIfExceeded(value?.Length ?? 0);
        base.WriteValue(value);
    }

    public override void WritePropertyName(string name, bool escape)
    {
        StateTooLargeException.ThrowIfExceeded(name.Length);
        base.WritePropertyName(name, escape);
    }

    private void RequireRoom()
    {
        if (Top > maxDepth || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new JsonWriterException("The value is nested too deeply.");
        }
    }
}
