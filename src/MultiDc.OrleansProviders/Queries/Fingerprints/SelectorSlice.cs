using System.Reflection;
using System.Reflection.Emit;
using static MultiDc.OrleansProviders.Queries.Fingerprints.ApplicationCode;

namespace MultiDc.OrleansProviders.Queries.Fingerprints;

/// <summary>
/// Describes the part of an application that can influence an indexed value: the selector and the code that it calls, the fields that this
/// code uses, and the code that fills those fields when a state is read. In doubt, it includes more. It names the application's types only
/// where stored names matter, so moving or renaming code changes nothing.
/// </summary>
/// <remarks>It cannot see what the platform supplies at run time, such as the environment. Checks of the entries notice that.</remarks>
internal sealed partial class SelectorSlice(ApplicationCode code)
{
    private readonly List<string> lines = [];
    private readonly Dictionary<MemberInfo, int> numbers = [];
    private readonly Queue<MethodBase> methods = [];
    private readonly HashSet<string> virtualCalls = [];

    // Caches and counters. Their values differ from process to process.
    private readonly HashSet<FieldInfo> storedBySelector = [];

    private readonly HashSet<FieldInfo> readBySelector = [];

    private bool isInSelector = true;
    private bool usesReflection;
    private bool usesTimeZone;

    /// <inheritdoc cref="IndexFingerprint.MayVary"/>
    public bool MayVary { get; private set; }

    /// <inheritdoc cref="IndexFingerprint.VaryingCall"/>
    public string? VaryingCall { get; private set; }

    /// <summary>The application's instance fields that the selector itself reads, and does not change.</summary>
    public FieldInfo[] SelectedFields => [.. readBySelector.Where(one => !storedBySelector.Contains(DefinitionOf(one)))];

    public List<string> Describe(Type state, Delegate select, object?[] readers)
    {
        lines.Add($"{NameOf(state)} to {NameOf(select.Method.ReturnType)} by {TextOf(select)}");
        DescribeMethods();
        isInSelector = false;
        if (usesReflection)
        {
            AddWhole(state);
        }

        lines.AddRange([.. readers.Select(reader => TextOf(reader))]);
        for (var known = -1; known != Progress;)
        {
            known = Progress;
            DescribeMethods();
            DescribeTypes();
            DescribeValues();
        }

        // A local time is read back in the zone of the silo.
        var zone = TimeZoneInfo.Local;
        if (usesTimeZone && (zone.BaseUtcOffset != TimeSpan.Zero || zone.SupportsDaylightSavingTime))
        {
            lines.Add(zone.Id);
        }

        return lines;
    }

    private int Progress => lines.Count + numbers.Count + done.Count;

    // Two reads of a state reveal a new Guid, but may agree on a time or a random number.
    private static bool CreatesId(MethodBase method) =>
        method.DeclaringType == typeof(Guid) && method.Name is nameof(Guid.NewGuid) or nameof(Guid.CreateVersion7);

    private static bool Varies(MethodBase method) => method.DeclaringType == typeof(Random) || method.DeclaringType == typeof(TimeProvider)
        || $"{method.DeclaringType?.Name}.{method.Name}" is "DateTime.get_Now" or "DateTime.get_UtcNow" or "DateTime.get_Today"
            or "DateTimeOffset.get_Now" or "DateTimeOffset.get_UtcNow";

    // Such a method can read any member of an object, or the name of its class.
    private static bool Reflects(MethodBase method) =>
        method.Name == nameof(GetType) || method.DeclaringType?.Namespace is "System.Reflection" or "System.Text.Json"
        || (method is MethodInfo && method.DeclaringType != typeof(ArgumentNullException)
            && Array.Exists(method.GetParameters(), static parameter => parameter.ParameterType == typeof(object)));

    private static string ParametersOf(MethodBase method) =>
        string.Join(',', method.GetParameters().Select(static one => one.ParameterType.Name));

    private bool TryNumber(MemberInfo member) => numbers.TryAdd(member, numbers.Count);

    private void DescribeMethods()
    {
        while (methods.TryDequeue(out var method))
        {
            var handlers = method.GetMethodBody()?.ExceptionHandlingClauses.Select(static one =>
                $"{one.TryOffset}+{one.TryLength} {(one.Flags == ExceptionHandlingClauseOptions.Clause ? one.CatchType : null)}");
            lines.Add($"#{numbers[method]} {string.Join(' ', handlers ?? [])}");
            DescribeCode(method, code.BodyOf(method));
        }
    }

    private void DescribeCode(MethodBase method, IEnumerable<Instruction> instructions)
    {
        foreach (var instruction in instructions)
        {
            Note(method, instruction);
            var operand = instruction.Member switch
            {
                Type type when instruction.Code == OpCodes.Isinst => $"{NameOf(type)} {StoredNameOf(type)}",
                Type type => NameOf(type),
                FieldInfo field => NameOf(field),
                MethodBase called => NameOf(called),
                _ => instruction.Literal,
            };
            lines.Add($"{instruction.Code.Name} {operand}");

            // A serializer finds the argument of a constructor by its name.
            if (method is ConstructorInfo && instruction.Argument > 0)
            {
                var parameter = method.GetParameters()[instruction.Argument - 1];
                lines.Add($"{parameter.Name} {TextOf(parameter.RawDefaultValue)} {TextOf(parameter.GetCustomAttributesData())}");
            }
        }
    }

    private void Note(MethodBase method, Instruction instruction)
    {
        if (instruction.Member is FieldInfo field && instruction.Stores)
        {
            // The compiler stores lambdas in fields that begin with <>9.
            MayVary |= (field.IsStatic || isInSelector) && !field.Name.StartsWith("<>9", StringComparison.Ordinal);
            if (isInSelector)
            {
                storedBySelector.Add(DefinitionOf(field));
            }
        }

        if (isInSelector && instruction.Member is FieldInfo { IsStatic: false, DeclaringType.ContainsGenericParameters: false } read
            && code.Has(read.DeclaringType))
        {
            readBySelector.Add(read);
        }

        if (instruction.Member is not MethodBase called)
        {
            return;
        }

        if (called.IsVirtual && instruction.Code != OpCodes.Call)
        {
            virtualCalls.Add(called.Name);
            if (isInSelector && code.Has(called.DeclaringType))
            {
                lines.AddRange([.. code.OverridesOf(called).Select(one => $"{one.Name.Split('.')[^1]} {NameOf(one)}")]);
            }
        }

        MayVary |= Varies(called) || CreatesId(called) || called.DeclaringType == typeof(Interlocked);
        usesReflection |= isInSelector && !code.Has(called.DeclaringType) && Reflects(called);
        if (isInSelector && Varies(called) && code.IsOwn(method))
        {
            VaryingCall ??= $"{called.DeclaringType!.Name}.{called.Name.Replace("get_", "", StringComparison.Ordinal)}";
        }
    }

    private string NameOf(MethodBase method)
    {
        if (method.DeclaringType is not { } owner)
        {
            // A compiled expression has no readable body, so any other build may have changed it.
            usesReflection = true;
            return code.Build;
        }

        // A generic method such as OfType may test for its arguments.
        var generic = method.IsGenericMethod ? method.GetGenericArguments() : [];
        var arguments = NamesOfArguments(generic) + string.Concat(generic.Select(StoredNameOf));
        if (!code.Has(owner))
        {
            var parameters = owner.HasElementType ? "" : ParametersOf(DefinitionOf(method));
            return $"{NameOf(owner)}.{method.Name}<{arguments}>({parameters})";
        }

        // The relevant parts of all constructors are described with their type.
        if (method is ConstructorInfo { IsStatic: false })
        {
            return $"new {NameOf(owner)}({ParametersOf(method)})";
        }

        var definition = DefinitionOf(method);
        if (TryNumber(definition))
        {
            methods.Enqueue(definition);
        }

        return $"{(method.IsVirtual ? NameOf(owner) : NamesOfArguments(owner.GenericTypeArguments))}#{numbers[definition]}<{arguments}>";
    }

    private string NameOf(FieldInfo field)
    {
        if (!code.Has(field.DeclaringType))
        {
            return $"{NameOf(field.DeclaringType!)}.{field.Name}";
        }

        var definition = DefinitionOf(field);
        if (TryNumber(definition))
        {
            DescribeField(definition);
        }

        return $"{NamesOfArguments(field.DeclaringType!.GenericTypeArguments)}#{numbers[definition]}";
    }
}
