using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Json;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;

/// <summary>The instance fields that a method's own code uses. This links a property to its fields, whatever their names are.</summary>
internal sealed class FieldUse
{
    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(static field => (OpCode)field.GetValue(null)!).ToDictionary(static code => code.Value);

    private readonly List<FieldInfo> read = [];
    private readonly List<FieldInfo> written = [];
    private readonly List<FieldInfo> writtenWithLiteral = [];
    private bool makesCalls;

    /// <summary>True if the method assigns one field and does nothing else.</summary>
    public bool IsPlainAssignment => !makesCalls && read.Count == 0 && written.Count == 1;

    /// <summary>True if the method reads one field and calls nothing.</summary>
    public bool IsPlainRead => !makesCalls && ReadsOneField;

    public bool ReadsOneField => read.Distinct().Count() == 1;

    public static FieldUse Of(MethodBase? method)
    {
        var use = new FieldUse();
        ReadOnlySpan<byte> rest = method?.GetMethodBody()?.GetILAsByteArray();
        var last = OpCodes.Nop;
        var hasLiteralOperand = false;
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
                if (hasLiteralOperand)
                {
                    use.writtenWithLiteral.Add(use.written[^1]);
                }
            }

            var isLiteral = code == OpCodes.Ldstr || code.Name!.StartsWith("ldc.", StringComparison.Ordinal);
            hasLiteralOperand = isLiteral && last == OpCodes.Ldarg_0;
            last = code;
            use.makesCalls |= code.FlowControl == FlowControl.Call || code == OpCodes.Stsfld;
            rest = rest[OperandBytes(code, rest)..];
        }

        return use;
    }

    /// <summary>True for a member such as <c>int MaxItems { get; } = 10</c>, which belongs to the code and not to the state.</summary>
    public static bool IsConstant(PropertyInfo property)
    {
        var owner = property.DeclaringType!;
        if (property.CanWrite || owner.IsValueType
            || owner.GetField($"<{property.Name}>k__BackingField", ObjectFields.Declared) is not { } field)
        {
            return false;
        }

        FieldUse[] constructors = [.. owner.GetConstructors(ObjectFields.Declared).Where(IsHandWritten).Select(Of)];
        return constructors is [var only] && only.written.Count(field.HasSameMetadataDefinitionAs) == 1
            && only.writtenWithLiteral.Exists(field.HasSameMetadataDefinitionAs);
    }

    public bool Reads(FieldInfo field) => read.Exists(field.HasSameMetadataDefinitionAs);

    public bool Writes(FieldInfo field) => written.Exists(field.HasSameMetadataDefinitionAs);

    private static bool IsHandWritten(ConstructorInfo constructor) => !constructor.IsDefined(typeof(CompilerGeneratedAttribute));

    private static FieldInfo Resolve(MethodBase method, ReadOnlySpan<byte> operand) => method.Module.ResolveField(
        BinaryPrimitives.ReadInt32LittleEndian(operand), method.DeclaringType!.GetGenericArguments(),
        method.IsGenericMethod ? method.GetGenericArguments() : null)!;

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
