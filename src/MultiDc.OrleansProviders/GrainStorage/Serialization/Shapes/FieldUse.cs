using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>The instance fields that a method's own code uses. This links a property to its fields, whatever their names are.</summary>
internal sealed class FieldUse
{
    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(static field => (OpCode)field.GetValue(null)!).ToDictionary(static code => code.Value);

    private readonly List<FieldInfo> read = [];
    private readonly List<FieldInfo> written = [];
    private bool makesCalls;

    /// <summary>True if the method assigns one field and does nothing else.</summary>
    public bool IsPlainAssignment => !makesCalls && read.Count == 0 && written.Count == 1;

    public static FieldUse Of(MethodInfo? method)
    {
        var use = new FieldUse();
        ReadOnlySpan<byte> rest = method?.GetMethodBody()?.GetILAsByteArray();
        while (!rest.IsEmpty)
        {
            var code = Codes[rest[0] == OpCodes.Prefix1.Value ? BinaryPrimitives.ReadInt16BigEndian(rest) : rest[0]];
            rest = rest[code.Size..];
            if (code == OpCodes.Ldfld || code == OpCodes.Ldflda)
            {
                use.read.Add(Resolve(method!, rest));
            }
            else if (code == OpCodes.Stfld)
            {
                use.written.Add(Resolve(method!, rest));
            }

            use.makesCalls |= code.FlowControl == FlowControl.Call || code == OpCodes.Stsfld;
            rest = rest[OperandBytes(code, rest)..];
        }

        return use;
    }

    public bool Reads(FieldInfo field) => read.Exists(field.HasSameMetadataDefinitionAs);

    public bool Writes(FieldInfo field) => written.Exists(field.HasSameMetadataDefinitionAs);

    private static FieldInfo Resolve(MethodInfo method, ReadOnlySpan<byte> operand) => method.Module.ResolveField(
        BinaryPrimitives.ReadInt32LittleEndian(operand), method.DeclaringType!.GetGenericArguments(), method.GetGenericArguments())!;

    private static int OperandBytes(OpCode code, ReadOnlySpan<byte> operand) => code.OperandType switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(operand)),
        _ => 4,
    };
}
