using System.Buffers.Binary;
using System.Collections.Frozen;
using System.Reflection;
using System.Reflection.Emit;

namespace MultiDc.OrleansProviders.GlobalGrains.Following;

/// <summary>An instruction of a method body.</summary>
/// <param name="Code">What it does.</param>
/// <param name="Member">The field or method that it names.</param>
/// <param name="Next">The offset of the instruction that runs next, unless a condition decides otherwise.</param>
internal sealed record Instruction(OpCode Code, MemberInfo? Member, int Next)
{
    private const byte FirstOfTwoBytes = 0xFE;

    private static readonly FrozenDictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(static field => (OpCode)field.GetValue(null)!).ToFrozenDictionary(static code => code.Value);

    /// <summary>The instructions of a method, by their offsets.</summary>
    public static Dictionary<int, Instruction> AllOf(MethodBase method)
    {
        var body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Dictionary<int, Instruction> all = [];
        for (var offset = 0; offset < body.Length;)
        {
            var code = Codes[body[offset] == FirstOfTwoBytes ? BinaryPrimitives.ReadInt16BigEndian(body.AsSpan(offset)) : body[offset]];
            var operand = body.AsSpan(offset + code.Size);
            var end = offset + code.Size + SizeOf(code.OperandType, operand);
            all[offset] = new(code, MemberOf(method, code, operand), end + JumpOf(code, operand));
            offset = end;
        }

        return all;
    }

    private static MemberInfo? MemberOf(MethodBase method, OpCode code, ReadOnlySpan<byte> operand) =>
        code.OperandType is OperandType.InlineField or OperandType.InlineMethod
            ? method.Module.ResolveMember(
                BinaryPrimitives.ReadInt32LittleEndian(operand), method.DeclaringType!.GetGenericArguments(),
                (method as MethodInfo)?.GetGenericArguments())
            : null;

    private static int JumpOf(OpCode code, ReadOnlySpan<byte> operand)
    {
        if (code.FlowControl != FlowControl.Branch)
        {
            return 0;
        }

        return code.OperandType == OperandType.ShortInlineBrTarget ? (sbyte)operand[0] : BinaryPrimitives.ReadInt32LittleEndian(operand);
    }

    private static int SizeOf(OperandType type, ReadOnlySpan<byte> operand) => type switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(operand)),
        _ => 4,
    };
}
