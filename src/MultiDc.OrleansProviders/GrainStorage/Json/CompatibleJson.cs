using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Ordinary JSON. Format 1 is that of Orleans' default serializer, which omits null, zero and false, and appends to initial collections.
/// Release 0.4.0 and earlier stored it. In format 2, stored values override initial values.
/// </summary>
internal sealed class CompatibleJson
{
    // Marks format 2. JSON parsers skip it.
    private const byte CompleteMark = (byte)' ';

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private readonly TypeShapes shapes;
    private readonly StateTypes types;
    private readonly JsonSerializerSettings writing;
    private readonly JsonSerializerSettings writingHidden;
    private readonly JsonSerializerSettings reading;
    private readonly JsonSerializerSettings readingWithoutCallbacks;

    public CompatibleJson(TypeShapes shapes, StateTypes types)
    {
        this.shapes = shapes;
        this.types = types;
        var settings = shapes.Settings;
        var complete = new JsonSerializerSettings(settings)
        {
            DefaultValueHandling = DefaultValueHandling.Include,
            NullValueHandling = NullValueHandling.Include,
        };
        writing = new(complete) { ContractResolver = new WritingResolver(shapes, includesHidden: false, probesSetters: true) };
        writingHidden = new(complete) { ContractResolver = new WritingResolver(shapes, includesHidden: true, probesSetters: false) };
        reading = new(complete) { ContractResolver = new ReadingResolver(shapes, runsCallbacks: true) };
        readingWithoutCallbacks = new(complete) { ContractResolver = new ReadingResolver(shapes, runsCallbacks: false) };
    }

    /// <summary>True if the serializer is Orleans' default, and the application has not changed how it treats members.</summary>
    public static bool CanReplace(IServiceProvider services, IGrainStorageSerializer configured, JsonSerializerSettings settings)
    {
        var hasDefaultRules = settings is
        {
            DefaultValueHandling: DefaultValueHandling.Ignore,
            NullValueHandling: NullValueHandling.Ignore,
            ObjectCreationHandling: ObjectCreationHandling.Auto,
            ContractResolver: null,
        };

        // An application can also register Orleans' class with separate settings.
        return hasDefaultRules && configured.GetType() == typeof(JsonGrainStorageSerializer)
            && configured == services.GetService<IGrainStorageSerializer>() && ObjectFields.Holds(configured, settings);
    }

    /// <summary>
    /// The silo's settings, with the converters that <see cref="JsonConvert.DefaultSettings"/> adds, and with Orleans' own corrected.
    /// Cycles are found by identity, because the <c>Equals</c> of a record would recurse through all that it refers to.
    /// </summary>
    public static JsonSerializerSettings Adapt(JsonSerializerSettings settings) => new(settings)
    {
        Converters = [.. JsonSerializer.CreateDefault(settings).Converters.Select(Corrected)],
        EqualityComparer = ReferenceEqualityComparer.Instance,
    };

    /// <summary>Writes format 2. It includes the non-public members with <c>[Id]</c> only if the state then reads back better.</summary>
    public Attempt Write(object? state, Type type)
    {
        var visible = Write(state, type, includesHidden: false);
        if (!LacksHiddenMember(visible))
        {
            return visible;
        }

        var withHidden = Write(state, type, includesHidden: true);
        return withHidden.IsBetterThan(visible) ? withHidden : visible;
    }

    public object? Read(ReadOnlyMemory<byte> content, Type type)
    {
        using var call = new JsonCall(shapes);
        return Read(content, type, content.Span is [CompleteMark, ..] ? reading : shapes.Settings);
    }

    private static JsonConverter Corrected(JsonConverter converter) => converter switch
    {
        _ when !Platform.IsOrleans(converter.GetType()) => converter,
        GrainIdConverter or GrainReferenceJsonConverter => new LiteralTextConverter(converter),
        IPAddressConverter => new AnyAddressConverter(),
        _ => converter,
    };

    private static bool LacksHiddenMember(Attempt attempt) =>
        attempt.Content is null || attempt.Differences.Exists(static one => one.Path.Members.Any(IsHidden));

    private static bool IsHidden(StateMember member) => member is { Property: null, Role: MemberRole.Data };

    private Attempt Write(object? state, Type type, bool includesHidden)
    {
        using var call = new JsonCall(shapes);

        // If ordinary JSON fails, the exact copy either succeeds or reports the member and the reason.
        if (Contracts.TryGet(() => Serialize(state, type, includesHidden ? writingHidden : writing)) is not byte[] content)
        {
            return new(null, []);
        }

        var differences = (List<Difference>?)Contracts.TryGet(() => ReadBack.Check(
            shapes, state, callbacks => Read(content, type, callbacks ? reading : readingWithoutCallbacks),
            member => includesHidden && IsHidden(member)));

        // A field that only looked like its initial value needs an exact copy, because silos of 0.6.0 skip it here.
        return differences is null || call.HasRestoredField ? new(null, []) : new(content, differences);
    }

    private byte[] Serialize(object? state, Type type, JsonSerializerSettings settings)
    {
        using var stream = new SizeLimitedStream();
        stream.WriteByte(CompleteMark);
        using (var writer = new DepthLimitedWriter(new StreamWriter(stream, Utf8, bufferSize: 256, leaveOpen: true), settings.MaxDepth))
        {
            var serializer = JsonSerializer.CreateDefault(settings);
            serializer.SerializationBinder = types.BinderFor(type);
            serializer.Serialize(writer, state, type);
        }

        var bytes = stream.GetBuffer().AsSpan(0, (int)stream.Length);
        var isMarked = bytes is [_, (byte)'{' or (byte)'[', ..];
        return (isMarked ? bytes : bytes[1..]).ToArray();
    }

    private object? Read(ReadOnlyMemory<byte> content, Type type, JsonSerializerSettings settings)
    {
        try
        {
            // A string of the whole JSON would be twice its size.
            using var reader = new JsonTextReader(new StreamReader(new BinaryData(content).ToStream(), bufferSize: 256));
            var serializer = JsonSerializer.CreateDefault(settings);
            serializer.CheckAdditionalContent = true;
            serializer.SerializationBinder = types.BinderFor(type);
            return serializer.Deserialize(reader, type);
        }
        finally
        {
            SharedValues.Forget();
        }
    }
}
