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
/// The JSON that all releases can read. Format 1 is that of Orleans' default serializer, which omits null, zero and false, and appends to
/// initial collections. In format 2, stored values override initial values.
/// </summary>
internal sealed class CompatibleJson
{
    // Marks format 2. JSON parsers skip it, so older silos can read both formats.
    private const byte CompleteMark = (byte)' ';

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private readonly TypeShapes shapes;
    private readonly StateTypes types;
    private readonly Readers reading;

    // In the order of preference. The later ones let release 0.5.0 read each state as well as if it had written it.
    private readonly Form[] forms;

    public CompatibleJson(TypeShapes shapes, StateTypes types)
    {
        this.shapes = shapes;
        this.types = types;
        var settings = shapes.Settings;
        var complete = new JsonSerializerSettings(settings)
        {
            DefaultValueHandling = DefaultValueHandling.Include,
            NullValueHandling = NullValueHandling.Include,
            ContractResolver = new WritingResolver(settings, includesHidden: false, probesSetters: false),
        };
        reading = new(
            new(complete) { ContractResolver = new ReadingResolver(settings, runsCallbacks: true) },
            new(complete) { ContractResolver = new ReadingResolver(settings, runsCallbacks: false) });
        var writingOlder = new JsonSerializerSettings(settings)
        {
            ContractResolver = JsonConvert.DefaultSettings?.Invoke().ContractResolver ?? new NonBlockingResolver(),
        };
        var checkingOlder = new Readers(
            new(settings) { ContractResolver = new OlderReadingResolver(runsCallbacks: true) },
            new(settings) { ContractResolver = new OlderReadingResolver(runsCallbacks: false) });
        forms =
        [
            new(Writing(includesHidden: false, probesSetters: true), reading, static _ => true),
            new(complete, reading, static best => !best.IsUsable || best.Differences.Exists(static one => one.Cause == Cause.Value)),
            new(new(complete) { NullValueHandling = NullValueHandling.Ignore }, reading, static best => best.Content is null),
            new(writingOlder, checkingOlder, static best => !best.HasNothing(Severity.Loss)),
            new(Writing(includesHidden: true, probesSetters: false), reading, LacksHiddenMember),
        ];

        JsonSerializerSettings Writing(bool includesHidden, bool probesSetters) =>
            new(complete) { ContractResolver = new WritingResolver(settings, includesHidden, probesSetters) };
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
    /// </summary>
    public static JsonSerializerSettings Adapt(JsonSerializerSettings settings) =>
        new(settings) { Converters = [.. JsonSerializer.CreateDefault(settings).Converters.Select(Corrected)] };

    /// <summary>The form from which the state reads back best.</summary>
    public Attempt Write(object? state, Type type)
    {
        var best = new Attempt(null, []);
        foreach (var form in forms)
        {
            if (form.MayImprove(best) && TrySerialize(state, type, form) is { } content && !content.AsSpan().SequenceEqual(best.Content)
                && Check(state, type, form, content) is var attempt && attempt.IsBetterThan(best))
            {
                best = attempt;
            }
        }

        return best;
    }

    public object? Read(ReadOnlyMemory<byte> content, Type type) =>
        Read(content, type, content.Span is [CompleteMark, ..] ? reading.Normal : shapes.Settings);

    public IEnumerable<byte[]?> AllFormsOf(object? state, Type type) => forms.Select(form => TrySerialize(state, type, form));

    private static JsonConverter Corrected(JsonConverter converter) => converter switch
    {
        _ when !Platform.IsOrleans(converter.GetType()) => converter,
        GrainIdConverter or GrainReferenceJsonConverter => new LiteralTextConverter(converter),
        IPAddressConverter => new AnyAddressConverter(),
        _ => converter,
    };

    private static bool LacksHiddenMember(Attempt best) =>
        best.Content is null || best.Differences.Exists(static one => one.Path.Members.Any(IsHidden));

    private static bool IsHidden(StateMember member) => member is { Property: null, Role: MemberRole.Data };

    // If no form works, the exact copy either succeeds or reports the member and the reason.
    private byte[]? TrySerialize(object? state, Type type, Form form) => (byte[]?)Contracts.TryGet(() =>
    {
        using var stream = new MemoryStream();
        stream.WriteByte(CompleteMark);
        using (var writer = new DepthLimitedWriter(new StreamWriter(stream, Utf8, bufferSize: 256, leaveOpen: true), form.Writing.MaxDepth))
        {
            JsonSerializer.CreateDefault(form.Writing).Serialize(writer, state, type);
        }

        var bytes = stream.GetBuffer().AsSpan(0, (int)stream.Length);
        var isMarked = form.Reading == reading && bytes is [_, (byte)'{' or (byte)'[', ..];
        return (isMarked ? bytes : bytes[1..]).ToArray();
    });

    private Attempt Check(object? state, Type type, Form form, byte[] content)
    {
        var attempt = new Attempt(content, []);
        if (attempt.IsTooLarge)
        {
            return attempt;
        }

        var differences = (List<Difference>?)Contracts.TryGet(() => ReadBack.Check(
            shapes, state, callbacks => Read(content, type, callbacks ? form.Reading.Normal : form.Reading.WithoutCallbacks),
            member => form == forms[^1] && IsHidden(member)));
        return differences is null ? new(null, []) : new(content, differences);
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

    private sealed record Readers(JsonSerializerSettings Normal, JsonSerializerSettings WithoutCallbacks);

    private sealed record Form(JsonSerializerSettings Writing, Readers Reading, Predicate<Attempt> MayImprove);
}
