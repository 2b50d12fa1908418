using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Makes stored values override the initial values of members.</summary>
internal sealed class ReadingResolver(TypeShapes shapes, bool runsCallbacks) : NonBlockingResolver
{
    protected override JsonObjectContract CreateObjectContract(Type objectType)
    {
        var contract = base.CreateObjectContract(objectType);
        if (!runsCallbacks)
        {
            contract.OnDeserializedCallbacks.Clear();
        }

        HiddenMembers.AddTo(contract);
        var needsArguments = Contracts.NeedsArguments(contract);
        foreach (var property in contract.Properties.Where(static one => !one.Ignored))
        {
            // After a constructor with arguments, a writable collection is replaced, which would lose its comparer.
            var isCollection = property.PropertyType != typeof(string) && property.PropertyType!.IsAssignableTo(typeof(IEnumerable));
            if (!(needsArguments && isCollection) && IsStateWithSetter(property))
            {
                property.Writable = true;
            }
            else if (FindReadOnlyField(property) is { } storage)
            {
                property.Writable = true;
                property.ValueProvider = new ReflectionValueProvider(storage);
            }

            if ((property.Converter ?? ConverterOf(property)) is not { CanRead: true } converter)
            {
                property.ValueProvider = new Member(property, property.ValueProvider!);
            }
            else if (!needsArguments && property.NullValueHandling is null)
            {
                property.Converter = new NullOr(converter);
            }
        }

        foreach (var property in InitialMembers.AddTo(contract, shapes))
        {
            if (ConverterOf(property) is { CanRead: true } converter)
            {
                property.Converter = new NullOr(converter);
            }
        }

        foreach (var property in contract.Properties.Concat(contract.CreatorParameters))
        {
            TolerateNull(property, needsArguments);
        }

        UnknownJson.ReportFrom(contract);
        return contract;
    }

    private JsonConverter? ConverterOf(JsonProperty property) => Contracts.ConverterOf(property.PropertyType!, shapes.Settings);

    // An earlier version of the class may have declared the member as nullable.
    private void TolerateNull(JsonProperty property, bool needsArguments)
    {
        if (property is not { Ignored: false, PropertyType: { IsValueType: true, IsByRefLike: false } type }
            || Nullable.GetUnderlyingType(type) is not null)
        {
            return;
        }

        property.NullValueHandling ??= NullValueHandling.Ignore;

        // For such a class, Newtonsoft.Json converts each value before it applies that setting.
        if (needsArguments && Contracts.Of(type) is JsonPrimitiveContract
            && (property.Converter ?? Contracts.ConverterOf(type, shapes.Settings)) is null)
        {
            property.DefaultValue ??= Activator.CreateInstance(type);
            property.PropertyType = typeof(Nullable<>).MakeGenericType(type);
        }
    }

    private static bool IsStateWithSetter(JsonProperty property) =>
        property.DeclaringType!.GetMember(property.UnderlyingName!, ObjectFields.Declared) is [PropertyInfo { CanWrite: true } member]
        && (member.IsDefined(typeof(IdAttribute)) || IsPlainScalar(member));

    // Each auto-property is state. Its initializer may give another value tomorrow.
    private static bool IsPlainScalar(PropertyInfo member) =>
        Scalars.Includes(Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType)
        && member.GetAccessors(nonPublic: true).All(static one => one.IsDefined(typeof(CompilerGeneratedAttribute)))
        && !HiddenMembers.IsIgnored(member);

    // Orleans' own serializer sets such a field too. Other types are filled in place.
    private static FieldInfo? FindReadOnlyField(JsonProperty property)
    {
        var owner = property.DeclaringType!;
        var isValue = property.PropertyType!.IsValueType || property.PropertyType == typeof(string);
        return isValue && owner.GetMember(property.UnderlyingName!, ObjectFields.Declared) is [PropertyInfo { CanWrite: false } member]
            && (HiddenMembers.HasId(member) || IsPlainScalar(member))
                ? owner.GetField($"<{member.Name}>k__BackingField", ObjectFields.Declared)
                : null;
    }

    /// <summary>While it reads, Newtonsoft.Json gets the value of a member only to fill it. For null, it creates a new value.</summary>
    private sealed class Member(JsonProperty property, IValueProvider inner) : IValueProvider
    {
        public void SetValue(object target, object? value) => inner.SetValue(target, value);

        public object? GetValue(object target) =>
            inner.GetValue(target) is { } initial && InitialValues.PrepareToFill(property, inner, target, initial) ? initial : null;
    }

    /// <summary>Converters that were written for Orleans' settings do not expect null.</summary>
    private sealed class NullOr(JsonConverter inner) : JsonConverter
    {
        public override bool CanWrite => inner.CanWrite;

        public override bool CanConvert(Type objectType) => inner.CanConvert(objectType);

        public override object? ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
            reader.TokenType == JsonToken.Null ? null : inner.ReadJson(reader, objectType, existingValue, serializer);

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
            inner.WriteJson(writer, value, serializer);
    }
}
