using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Omits the default of a struct or a converted member if it may not come back, unless it must override an initial value. Many such
/// defaults cannot be written or read, such as that of <c>ImmutableArray</c>.
/// </summary>
internal sealed class WritingResolver(TypeShapes shapes, StateTypes types, bool includesHidden, bool writesUnknown) : NonBlockingResolver
{
    // JSON would name such a key by its ToString, which prints all that it refers to, and could not read it back.
    protected override JsonDictionaryContract CreateDictionaryContract(Type objectType)
    {
        var contract = base.CreateDictionaryContract(objectType);
        if (contract.DictionaryKeyType is not { } keyType || keyType == typeof(object) || Contracts.Of(keyType) is JsonObjectContract)
        {
            contract.OnSerializingCallbacks.Add((dictionary, _) => RequireNoRecordAsKey(dictionary));
        }

        return contract;
    }

    protected override JsonObjectContract CreateObjectContract(Type objectType)
    {
        var contract = base.CreateObjectContract(objectType);
        if (includesHidden)
        {
            HiddenMembers.AddTo(contract);
        }

        foreach (var property in contract.Properties.Where(static one => one is { Ignored: false, Readable: true }))
        {
            if (!includesHidden && property.ShouldSerialize is null && SetterProbe.For(objectType, property) is { } probe)
            {
                property.ShouldSerialize = probe.MustCall;
            }

            var type = property.PropertyType!;
            var isConverted = (property.Converter ?? Contracts.ConverterOf(type, shapes.Settings)) is not null;
            var isStruct = IsNeverNull(type) && Contracts.Of(type) is not JsonPrimitiveContract;
            if ((isConverted || isStruct) && !HasInitialValue(contract, property) && !RestoresDefault(contract, property))
            {
                property.DefaultValueHandling ??= DefaultValueHandling.Ignore;
            }

            // A converter may throw when it reads null, and an omitted argument is null too.
            if (isConverted && Contracts.NeedsArguments(contract))
            {
                property.NullValueHandling ??= NullValueHandling.Ignore;
            }
        }

        InitialMembers.AddTo(contract, shapes);
        if (writesUnknown)
        {
            UnknownJson.WriteWith(contract);
        }

        return contract;
    }

    private void RequireNoRecordAsKey(object dictionary)
    {
        var items = shapes.Of(dictionary.GetType()).Collection?.Enumerate(dictionary) ?? [];
        if (items.Any(one => one.Key is not null && shapes.Of(one.Key.GetType()).PrintsItsMembers))
        {
            throw new JsonSerializationException("Only an exact copy can store this key.");
        }
    }

    private bool RestoresDefault(JsonObjectContract contract, JsonProperty property)
    {
        var type = property.PropertyType!;
        var isRead = property.Writable || Contracts.ParameterFor(contract, property) is not null;
        return isRead && IsNeverNull(type) && Contracts.TryGet(() =>
        {
            var empty = RuntimeHelpers.GetUninitializedObject(type);
            var calls = new ConverterCalls(shapes.Settings, types.BinderFor(type));
            var copy = calls.Read(calls.Write(empty, property.Converter), type, property.Converter, initial: null, isLiteral: false);
            return StateComparer.AreEqual(shapes, empty, copy);
        }) is true;
    }

    private static bool IsNeverNull(Type type) => type.IsValueType && Nullable.GetUnderlyingType(type) is null;

    private static bool HasInitialValue(JsonObjectContract contract, JsonProperty property) =>
        Contracts.FromNewInstance(contract, property.ValueProvider!.GetValue) is { } initial
        && !(IsNeverNull(property.PropertyType!) && initial.Equals(RuntimeHelpers.GetUninitializedObject(property.PropertyType!)));
}
