using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>The type of a generated member. The last three hold objects of the class Item.</summary>
internal enum MemberKind { Number, Text, Status, Item, List, Dictionary }

internal enum MemberAccess { Property, PublicField, PrivateField }

/// <param name="Key">Identifies its data. It changes with the name, unless only the case or underscores do.</param>
/// <param name="Name">The name in the class.</param>
/// <param name="Kind">Its type.</param>
/// <param name="Access">How it is declared.</param>
/// <param name="Initial">A number, a text, the name of a status, or null.</param>
internal sealed record MemberSpec(int Key, string Name, MemberKind Kind, MemberAccess Access, object? Initial)
{
    /// <summary>The first key that the member had. A selector follows it through any renaming.</summary>
    public int Origin { get; } = Key;
}

/// <summary>Generates one version of a state class, of the class of its items, and of an enum that both use.</summary>
internal sealed partial class StateVersion
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly string assemblyName;
    private int lastKey;

    private StateVersion(string assemblyName) => this.assemblyName = assemblyName;

    public List<MemberSpec> StateMembers { get; private init; } = [];

    public List<MemberSpec> ItemMembers { get; private init; } = [];

    /// <summary>The names of the enum. Their numbers are their positions.</summary>
    public List<string> Statuses { get; private init; } = ["Open", "Paid", "Sent"];

    /// <summary>What was done to the previous version.</summary>
    public List<string> Changes { get; } = [];

    /// <summary>True if the classes have <c>[GenerateSerializer]</c>, and each member has its key as its <c>[Id]</c>.</summary>
    public bool HasIds { get; private init; }

    public Type State { get; private set; } = null!;

    public Type Item { get; private set; } = null!;

    public Type Status { get; private set; } = null!;

    /// <param name="assemblyName">All versions share it.</param>
    /// <param name="random">Chooses the members.</param>
    /// <param name="hasIds">See <see cref="HasIds"/>.</param>
    public static StateVersion First(string assemblyName, Random random, bool hasIds = false)
    {
        var version = new StateVersion(assemblyName) { HasIds = hasIds };
        for (var i = 0; i < 4; i++)
        {
            version.Add(version.StateMembers, random);
            version.Add(version.ItemMembers, random);
        }

        return version.Emit();
    }

    public static object? Get(object owner, MemberSpec member) => FieldOf(owner.GetType(), member).GetValue(owner);

    public static void Set(object owner, MemberSpec member, object? value) => FieldOf(owner.GetType(), member).SetValue(owner, value);

    public StateVersion Next(Random random)
    {
        var next = new StateVersion(assemblyName)
        {
            StateMembers = [.. StateMembers],
            ItemMembers = [.. ItemMembers],
            Statuses = [.. Statuses],
            HasIds = HasIds,
            lastKey = lastKey,
        };
        for (var changes = random.Next(1, 4); changes > 0; changes--)
        {
            next.Changes.Add(random.Next(5) == 0 ? next.ChangeEnum(random) : next.ChangeClass(random));
        }

        return next.Emit();
    }

    /// <summary>A value for a member that is a number, a text or a status. Some texts need an exact copy.</summary>
    public object? AnyValue(MemberKind kind, Random random) => kind switch
    {
        MemberKind.Number => random.Next(4),
        MemberKind.Text => random.GetItems([null, "", "a", "b", "2027-01-02T09:00:00.50+05:30", "*/\"", "a", "\uD83D"], 1)[0],
        MemberKind.Status => Statuses[random.Next(Statuses.Count)],
        _ => null,
    };

    /// <summary>The type that a stored name stands for in this version.</summary>
    public Type? Resolve(string name) => ResolverOf(State.Assembly)(name);

    /// <summary>A fingerprint includes what the silo's binder refers to, so this function refers only to the assembly.</summary>
    public static Func<string, Type?> ResolverOf(Assembly own) =>
        name => Type.GetType(name, assembly => assembly.Name == own.GetName().Name ? own : Assembly.Load(assembly), typeResolver: null);

    private static string FieldNameOf(MemberSpec member) =>
        member.Access == MemberAccess.Property ? $"<{member.Name}>k__BackingField" : member.Name;

    private static FieldInfo FieldOf(Type type, MemberSpec member) => type.GetField(FieldNameOf(member), Instance)!;

    private static PropertyBuilder AddProperty(TypeBuilder type, string name, FieldBuilder field)
    {
        var property = type.DefineProperty(name, PropertyAttributes.None, field.FieldType, null);
        property.SetGetMethod(Accessor($"get_{name}", field.FieldType, [], code => code.Emit(OpCodes.Ldfld, field)));
        property.SetSetMethod(Accessor($"set_{name}", typeof(void), [field.FieldType], code =>
        {
            code.Emit(OpCodes.Ldarg_1);
            code.Emit(OpCodes.Stfld, field);
        }));
        return property;

        MethodBuilder Accessor(string methodName, Type result, Type[] parameters, Action<ILGenerator> emit)
        {
            var method = type.DefineMethod(methodName, MethodAttributes.Public | MethodAttributes.SpecialName, result, parameters);
            method.SetCustomAttribute(new(typeof(CompilerGeneratedAttribute).GetConstructor([])!, []));
            var code = method.GetILGenerator();
            code.Emit(OpCodes.Ldarg_0);
            emit(code);
            code.Emit(OpCodes.Ret);
            return method;
        }
    }

    private static void AddId(MemberSpec member, FieldBuilder field, PropertyBuilder? property)
    {
        var id = new CustomAttributeBuilder(typeof(IdAttribute).GetConstructor([typeof(uint)])!, [(uint)member.Key]);
        if (property is null)
        {
            field.SetCustomAttribute(id);
        }
        else
        {
            property.SetCustomAttribute(id);
        }
    }

    private string Add(List<MemberSpec> members, Random random)
    {
        var kind = (MemberKind)random.Next(members == StateMembers ? 6 : 3);
        var access = random.Next(3) == 0 ? MemberAccess.Property : (MemberAccess)random.Next(3);
        lastKey++;
        members.Insert(random.Next(members.Count + 1), new(lastKey, $"Member{lastKey}", kind, access, AnyValue(kind, random)));
        return $"add Member{lastKey}";
    }

    private string ChangeClass(Random random)
    {
        var members = random.Next(2) == 0 ? StateMembers : ItemMembers;
        var index = random.Next(members.Count);
        var member = members[index];
        switch (random.Next(7))
        {
            case 0:
                return Add(members, random);
            case 1:
                members.RemoveAt(index);
                return $"remove {member.Name}";
            case 2:
                members[index] = member with { Name = random.GetItems([$"_member{member.Key}", $"member_{member.Key}"], 1)[0] };
                return $"respell {member.Name}";
            case 3:
                members[index] = member with { Key = ++lastKey, Name = $"Member{lastKey}" };
                return $"rename {member.Name}";
            case 4:
                members[index] = member with { Initial = AnyValue(member.Kind, random) };
                return $"change the initial value of {member.Name}";
            case 5:
                members[index] = member with { Access = (MemberAccess)random.Next(3) };
                return $"declare {member.Name} as a {members[index].Access}";
            default:
                random.Shuffle(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(members));
                return "reorder members";
        }
    }

    private string ChangeEnum(Random random)
    {
        var name = Statuses[random.Next(Statuses.Count)];
        var choice = random.Next(3);
        if (choice == 0 && !StateMembers.Concat(ItemMembers).Any(one => name.Equals(one.Initial)) && Statuses.Count > 1)
        {
            Statuses.Remove(name);
            return $"remove {name}";
        }

        if (choice == 1)
        {
            random.Shuffle(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(Statuses));
            return "reorder statuses";
        }

        Statuses.Insert(random.Next(Statuses.Count + 1), $"Status{++lastKey}");
        return $"add Status{lastKey}";
    }

    private StateVersion Emit()
    {
        var assembly = new PersistedAssemblyBuilder(new(assemblyName), typeof(object).Assembly);
        var module = assembly.DefineDynamicModule(assemblyName);
        var status = module.DefineEnum("Shop.Status", TypeAttributes.Public, typeof(int));
        foreach (var (number, name) in Statuses.Index())
        {
            status.DefineLiteral(name, number);
        }

        Status = status.CreateType();
        Item = EmitClass(module, "Shop.Item", ItemMembers);
        State = EmitClass(module, "Shop.State", StateMembers);
        EmitGrain(module);

        // The fingerprint of an index does not read dynamic assemblies.
        using var image = new MemoryStream();
        assembly.Save(image);
        image.Position = 0;
        var loaded = new AssemblyLoadContext(assemblyName).LoadFromStream(image);
        Status = loaded.GetType("Shop.Status")!;
        Item = loaded.GetType("Shop.Item")!;
        State = loaded.GetType("Shop.State")!;
        return this;
    }

    private Type EmitClass(ModuleBuilder module, string name, List<MemberSpec> members)
    {
        var type = module.DefineType(name, TypeAttributes.Public);
        if (HasIds)
        {
            type.SetCustomAttribute(new(typeof(GenerateSerializerAttribute).GetConstructor([])!, []));
        }

        var constructor = type.DefineConstructor(MethodAttributes.Public, CallingConventions.Standard, []).GetILGenerator();
        foreach (var member in members)
        {
            var visibility = member.Access == MemberAccess.PublicField ? FieldAttributes.Public : FieldAttributes.Private;
            var field = type.DefineField(FieldNameOf(member), TypeOf(member.Kind), visibility);
            var property = member.Access == MemberAccess.Property ? AddProperty(type, member.Name, field) : null;
            if (HasIds)
            {
                AddId(member, field, property);
            }

            AddReader(type, member, field, property?.GetMethod);
            constructor.Emit(OpCodes.Ldarg_0);
            EmitInitialValue(constructor, member);
            constructor.Emit(OpCodes.Stfld, field);
        }

        // As in C#, the initializers run first.
        constructor.Emit(OpCodes.Ldarg_0);
        constructor.Emit(OpCodes.Call, typeof(object).GetConstructor([])!);
        constructor.Emit(OpCodes.Ret);
        return type.CreateType();
    }

    private void EmitInitialValue(ILGenerator code, MemberSpec member)
    {
        switch (member)
        {
            case { Kind: MemberKind.List or MemberKind.Dictionary }:
                var type = TypeOf(member.Kind);
                code.Emit(OpCodes.Newobj, TypeBuilder.GetConstructor(type, type.GetGenericTypeDefinition().GetConstructor([])!));
                break;
            case { Kind: MemberKind.Status, Initial: string status }:
                code.Emit(OpCodes.Ldc_I4, Statuses.IndexOf(status));
                break;
            case { Initial: int number }:
                code.Emit(OpCodes.Ldc_I4, number);
                break;
            case { Initial: string text }:
                code.Emit(OpCodes.Ldstr, text);
                break;
            default:
                code.Emit(OpCodes.Ldnull);
                break;
        }
    }

    private Type TypeOf(MemberKind kind) => kind switch
    {
        MemberKind.Number => typeof(int),
        MemberKind.Text => typeof(string),
        MemberKind.Status => Status,
        MemberKind.Item => Item,
        MemberKind.List => typeof(List<>).MakeGenericType(Item),
        _ => typeof(Dictionary<,>).MakeGenericType(typeof(string), Item),
    };
}
