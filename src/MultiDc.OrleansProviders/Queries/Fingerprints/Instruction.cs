using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>An IL instruction, without the metadata tokens that differ from build to build.</summary>
/// <param name="Code">The operation.</param>
/// <param name="Member">The type, field or method that it names.</param>
/// <param name="Literal">Any other operand.</param>
internal sealed record Instruction(OpCode Code, MemberInfo? Member, string Literal)
{
    private const byte LongCodePrefix = 0xFE;

    private static readonly Dictionary<short, OpCode> Codes = typeof(OpCodes).GetFields(BindingFlags.Public | BindingFlags.Static)
        .Select(static one => (OpCode)one.GetValue(null)!).ToDictionary(static code => code.Value);

    private static readonly OpCode[] FirstArguments = [OpCodes.Ldarg_0, OpCodes.Ldarg_1, OpCodes.Ldarg_2, OpCodes.Ldarg_3];

    public bool Stores => Code == OpCodes.Stfld || Code == OpCodes.Stsfld;

    /// <summary>The number of the argument that it loads, where <c>this</c> is 0. Negative for other instructions.</summary>
    public int Argument =>
        Code == OpCodes.Ldarg_S || Code == OpCodes.Ldarga_S ? Convert.FromHexString(Literal)[0] : Array.IndexOf(FirstArguments, Code);

    /// <summary>Empty for a method without a body.</summary>
    public static List<Instruction> ListOf(MethodBase method)
    {
        List<Instruction> all = [];
        ReadOnlySpan<byte> rest = method.GetMethodBody()?.GetILAsByteArray();
        while (!rest.IsEmpty)
        {
            var code = Codes[rest[0] == LongCodePrefix ? BinaryPrimitives.ReadInt16BigEndian(rest) : rest[0]];
            rest = rest[code.Size..];
            var operand = rest[..SizeOf(code.OperandType, rest)];
            rest = rest[operand.Length..];
            all.Add(Decode(method, code, operand));
        }

        return all;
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

    private static Instruction Decode(MethodBase method, OpCode code, ReadOnlySpan<byte> operand)
    {
        switch (code.OperandType)
        {
            case OperandType.InlineString:
                return new(code, null, method.Module.ResolveString(BinaryPrimitives.ReadInt32LittleEndian(operand)));
            case OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineType or OperandType.InlineTok:
                return Resolve(method, code, BinaryPrimitives.ReadInt32LittleEndian(operand));
            case OperandType.InlineSig:
                return new(code, null, "");
            default:
                return new(code, null, Convert.ToHexString(operand));
        }
    }

    private static Instruction Resolve(MethodBase method, OpCode code, int token)
    {
        try
        {
            var ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : null;
            return new(code, method.Module.ResolveMember(token, method.DeclaringType?.GetGenericArguments(), ofMethod), "");
        }
        catch (Exception exception) when (exception is IOException or TypeLoadException or MissingMemberException or ArgumentException)
        {
            // An optional dependency of a library is not deployed, so this instruction cannot run either.
            return new(code, null, "unavailable");
        }
    }
}
