using System.Text;
using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.GrainStorage.Serialization;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Plain;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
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
    private readonly Dictionary<(bool IncludesHidden, bool WritesUnknown), JsonSerializerSettings> writing = [];
    private readonly JsonSerializerSettings readingFormat1;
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
        bool[] choices = [false, true];
        foreach (var includesHidden in choices)
        {
            foreach (var writesUnknown in choices)
            {
                var resolver = new WritingResolver(shapes, types, includesHidden, writesUnknown);
                writing[(includesHidden, writesUnknown)] = new(complete) { ContractResolver = resolver };
            }
        }

        readingFormat1 = new(settings) { ContractResolver = new UnknownJson.ReportingResolver() };
        reading = new(complete) { ContractResolver = new ReadingResolver(shapes, runsCallbacks: true) };
        readingWithoutCallbacks = new(complete) { ContractResolver = new ReadingResolver(shapes, runsCallbacks: false) };
        Plain = new(shapes, types, sample => ReadsBack(sample, sample.GetType()));
    }

    /// <summary>The states that a write does not read back.</summary>
    public PlainStates Plain { get; }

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
    public Attempt Write(object? state, Type type, StateWrite write)
    {
        var visible = Write(state, type, write, includesHidden: false);
        if (!LacksHiddenMember(visible))
        {
            return visible;
        }

        var withHidden = Write(state, type, write, includesHidden: true);
        return withHidden.IsBetterThan(visible) ? withHidden : visible;
    }

    /// <summary>True if the check finds no difference. It also checks a plain state.</summary>
    public bool ReadsBack(object? state, Type type) =>
        Write(state, type, new(shapes), includesHidden: false, trustsPlain: false).HasNothing(Severity.Expected);

    public object? Read(ReadOnlyMemory<byte> content, Type type, StateRead read) =>
        Read(content, new Target(type, content.Span is [CompleteMark, ..] ? reading : readingFormat1, read.Enums), read);

    /// <summary>Reads a value in format 2 that an exact copy has taken over, into the existing object if there is one.</summary>
    public object? ReadPart(string json, Type type, object? existing, StateRead read) =>
        Read(Utf8.GetBytes(json), new Target(type, reading, read.Enums, existing), read);

    // A string of the whole JSON would be twice its size.
    public static JsonTextReader ReaderOf(ReadOnlyMemory<byte> content) =>
        new(new StreamReader(new BinaryData(content).ToStream(), bufferSize: 256));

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

    private Attempt Write(object? state, Type type, StateWrite write, bool includesHidden, bool trustsPlain = true)
    {
        using var call = new JsonCall(shapes) { Write = write };

        // If ordinary JSON fails, the exact copy either succeeds or reports the member and the reason.
        if (Contracts.TryGet(() => Serialize(state, type, writing[(includesHidden, write.HasUnknown)], call)) is not byte[] content)
        {
            return new(null, []);
        }

        if (trustsPlain && !write.HasUnknown && Plain.Includes(state, type))
        {
            return new(content, []);
        }

        var differences = (List<Difference>?)Contracts.TryGet(() => ReadBack.Check(
            shapes, state, callbacks => Deserialize(content, new(type, callbacks ? reading : readingWithoutCallbacks), new()),
            member => includesHidden && IsHidden(member), write.Types));

        // A field that only looked like its initial value needs an exact copy, because silos of 0.6.0 skip it here.
        return differences is null || call.HasRestoredField ? new(null, []) : new(content, differences);
    }

    private byte[] Serialize(object? state, Type type, JsonSerializerSettings settings, JsonCall call)
    {
        using var stream = new SizeLimitedStream();
        stream.WriteByte(CompleteMark);
        using (var writer = new DepthLimitedWriter(new StreamWriter(stream, Utf8, bufferSize: 256, leaveOpen: true), settings.MaxDepth))
        {
            var serializer = NewSerializer(settings, type, call.Ids);
            call.UnknownWriter = call.Write!.HasUnknown ? new(writer, call.Ids) : null;
            call.Write.BeginAttempt();
            serializer.Serialize(writer, state, type);
            call.Write.EndAttempt();
        }

        var bytes = stream.GetBuffer().AsSpan(0, (int)stream.Length);
        var isMarked = bytes is [_, (byte)'{' or (byte)'[', ..];
        return (isMarked ? bytes : bytes[1..]).ToArray();
    }

    // Each pass settles the names of one level, because the members of a skipped object are not seen.
    private object? Read(ReadOnlyMemory<byte> content, Target target, StateRead read)
    {
        using var call = new JsonCall(shapes);
        var state = Deserialize(content, target, call.Ids);
        call.Skipped.RemoveAll(one => !one.IsMissing() || (target.SkipsGetters && one.Getter is not null));
        if (call.Ids.Missed.Count == 0 && !call.Skipped.Exists(one => read.PrecedesWrite || StoredJson.FindNamesake(one) is not null))
        {
            return state;
        }

        var stored = (StoredJson?)Contracts.TryGet(() => new StoredJson(content));
        if ((stored?.Respell(call.Skipped) ?? stored?.DefineMissed(call.Ids)) is { } corrected)
        {
            try
            {
                return Read(corrected, target, read);
            }
            catch (JsonException) when (call.Skipped.Exists(static one => one.Getter is not null))
            {
                // Release 0.6.0 wrote what a getter showed even if that could not be read, such as events of a type that is not permitted.
                return Read(content, target with { SkipsGetters = true }, read);
            }
        }

        var source = new StoredSource(StoredForm.Json, call.Ids.Read);
        call.Skipped.RemoveAll(one => !read.PrecedesWrite || shapes.Of(one.Contract.UnderlyingType).Declares(one.Name));
        var added = call.Skipped.Count == 0 ? [] : FindAddedByConverters(content, target with { Existing = null });
        foreach (var skipped in call.Skipped.Where(one => !added.Contains((one.Contract.UnderlyingType, one.Name))))
        {
            if (call.Ids.Missed.Count > 0)
            {
                read.Obstacle ??= UnknownMemberException.Describe(skipped.Name, "it shares an object with another member");
            }
            else if (stored?.Find(skipped, source) is { } member)
            {
                read.Unknown.Add((skipped.Owner, member));
            }
            else
            {
                read.Obstacle ??= UnknownMemberException.Describe(skipped.Name, "it was not read from standard JSON");
            }
        }

        return state;
    }

    // A converter may add a member that no class has, such as the name of a subclass. This version then writes that member itself.
    private HashSet<(Type Owner, string Name)> FindAddedByConverters(ReadOnlyMemory<byte> content, Target target)
    {
        using var call = new JsonCall(shapes) { Write = new(shapes) };
        try
        {
            var again = Serialize(Deserialize(content, target, new()), target.Type, writing[(false, false)], call);
            call.Skipped.Clear();
            Deserialize(again, new(target.Type, reading), new());
            return [.. call.Skipped.Select(static one => (one.Contract.UnderlyingType, one.Name))];
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // All of them count as unknown, so a write keeps them or fails.
            return [];
        }
    }

    private object? Deserialize(ReadOnlyMemory<byte> content, Target target, ObjectIds ids)
    {
        try
        {
            using var reader = ReaderOf(content);
            ids.Reader = reader;
            var serializer = NewSerializer(target.Settings, target.Type, ids);
            serializer.CheckAdditionalContent = true;
            if (target.Enums is { } enums)
            {
                serializer.Converters.Add(new EnumReader(enums));
            }

            if (target.Existing is null)
            {
                return serializer.Deserialize(reader, target.Type);
            }

            serializer.Populate(reader, target.Existing);
            return target.Existing;
        }
        finally
        {
            SharedValues.Forget();
        }
    }

    private JsonSerializer NewSerializer(JsonSerializerSettings settings, Type type, ObjectIds ids)
    {
        var serializer = JsonSerializer.CreateDefault(settings);
        serializer.SerializationBinder = types.BinderFor(type);
        if (settings.ReferenceResolverProvider is null)
        {
            serializer.ReferenceResolver = ids;
        }

        return serializer;
    }

    private readonly record struct Target(
        Type Type, JsonSerializerSettings Settings, EnumTranslation? Enums = null, object? Existing = null, bool SkipsGetters = false);
}
