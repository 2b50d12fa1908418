using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using Newtonsoft.Json;
using Orleans.Serialization;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>
/// Stands in for Orleans' default serializer, which omits null, zero and false, appends to initial collections, and checks types only
/// when it reads. This one returns only bytes from which it has read the same state again.
/// </summary>
internal sealed class CheckedJsonSerializer : IGrainStorageSerializer
{
    // Marks format 2, which includes default values. JSON parsers skip it, so older silos can read both formats.
    private const char CompleteMark = ' ';

    private static readonly ConditionalWeakTable<IGrainStorageSerializer, IGrainStorageSerializer> Substitutes = [];

    private readonly JsonSerializerSettings writing;
    private readonly JsonSerializerSettings writingHidden;
    private readonly JsonSerializerSettings writingWithoutNulls;
    private readonly Readers reading;
    private readonly Readers checkingOlder;

    private CheckedJsonSerializer(IGrainStorageSerializer original, JsonSerializerSettings settings)
    {
        Original = original;
        writing = new(settings)
        {
            DefaultValueHandling = DefaultValueHandling.Include,
            NullValueHandling = NullValueHandling.Include,
            ContractResolver = new WritingResolver(settings, includesHidden: false),
        };
        writingHidden = new(writing) { ContractResolver = new WritingResolver(settings, includesHidden: true) };
        writingWithoutNulls = new(writing) { NullValueHandling = NullValueHandling.Ignore };
        checkingOlder = new(
            new(settings) { ContractResolver = new OlderReadingResolver(runsCallbacks: true) },
            new(settings) { ContractResolver = new OlderReadingResolver(runsCallbacks: false) });
        reading = new(
            new(writing) { ContractResolver = new ReadingResolver(settings, runsCallbacks: true) },
            new(writing) { ContractResolver = new ReadingResolver(settings, runsCallbacks: false) });
    }

    /// <summary>Orleans' serializer, which reads and writes format 1.</summary>
    public IGrainStorageSerializer Original { get; }

    /// <summary>Returns the substitute for Orleans' default serializer, or the serializer itself if the application chose it.</summary>
    public static IGrainStorageSerializer ReplaceDefault(IServiceProvider services, IGrainStorageSerializer configured) =>
        Substitutes.GetValue(
            configured, one => FindDefaultSettings(services, one) is { } settings ? new CheckedJsonSerializer(one, settings) : one);

    public BinaryData Serialize<T>(T? input)
    {
        var complete = Attempt(input, writing);
        if (complete is { Content: not null, IsTooLarge: false })
        {
            return complete.Content;
        }

        // A setter may have rejected null.
        if (complete.HasThrown && Attempt(input, writingWithoutNulls) is { Content: { } withoutNulls, IsTooLarge: false })
        {
            return withoutNulls;
        }

        // Some states work only in format 1, for example because a setter rejects zero, or because it is smaller.
        if (Attempt(input, null).Content is { } compact)
        {
            return compact;
        }

        if (complete.IsTooLarge)
        {
            return complete.Content!;
        }

        var withHidden = Attempt(input, writingHidden);
        return withHidden.Content ?? throw new MultiDcRejectedException(
            RejectionReason.InvalidArgument,
            $"A state of type {typeof(T)} would not read back as it was written. {withHidden.Problem} "
            + "Alternatively, set a GrainStorageSerializer that supports this state.");
    }

    public T? Deserialize<T>(BinaryData input) =>
        input.ToMemory().Span is [(byte)CompleteMark, ..] ? Read<T>(input, reading.Normal) : Original.Deserialize<T>(input);

    private static T? Read<T>(BinaryData input, JsonSerializerSettings settings)
    {
        try
        {
            // A string of the whole JSON would be twice its size.
            using var reader = new JsonTextReader(new StreamReader(input.ToStream(), bufferSize: 256));
            var serializer = JsonSerializer.CreateDefault(settings);
            serializer.CheckAdditionalContent = true;
            return serializer.Deserialize<T>(reader);
        }
        finally
        {
            SharedValues.Forget();
        }
    }

    private static JsonSerializerSettings? FindDefaultSettings(IServiceProvider services, IGrainStorageSerializer configured)
    {
        if (configured.GetType() != typeof(JsonGrainStorageSerializer) || configured != services.GetService<IGrainStorageSerializer>())
        {
            return null;
        }

        var settings = services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings;
        var hasDefaultRules = settings is
        {
            DefaultValueHandling: DefaultValueHandling.Ignore,
            NullValueHandling: NullValueHandling.Ignore,
            ObjectCreationHandling: ObjectCreationHandling.Auto,
            ContractResolver: null,
        };

        // An application can also register Orleans' class with separate settings.
        return hasDefaultRules && ObjectFields.Holds(configured, settings) ? settings : null;
    }

    private static BinaryData SerializeComplete<T>(T state, JsonSerializerSettings settings)
    {
        var json = JsonConvert.SerializeObject(state, typeof(T), settings);
        if (json is not ['{' or '[', ..])
        {
            return new(json);
        }

        var bytes = new byte[1 + Encoding.UTF8.GetByteCount(json)];
        bytes[0] = (byte)CompleteMark;
        Encoding.UTF8.GetBytes(json, bytes.AsSpan(1));
        return new(bytes);
    }

    // Without settings, it tries format 1.
    private Outcome Attempt<T>(T state, JsonSerializerSettings? settings)
    {
        try
        {
            var outcome = new Outcome(settings is null ? Original.Serialize(state) : SerializeComplete(state, settings), null);
            if (outcome.IsTooLarge)
            {
                return outcome;
            }

            if (FindLoss(state, outcome.Content!, settings) is not { } path)
            {
                return outcome;
            }

            return new(
                null,
                $"The value of State{path} would change. Give the member a public setter or [Newtonsoft.Json.JsonProperty], and a type "
                + "that JSON preserves, such as List<T> instead of Stack<T> or a specific type instead of object. "
                + "If it need not be stored, mark it with [Newtonsoft.Json.JsonIgnore].");
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return new(
                null,
                $"{exception.Message} {exception.InnerException?.Message}".TrimEnd()
                + " Mark each class in the state with [GenerateSerializer], and give it a constructor that Newtonsoft.Json can call.",
                HasThrown: true);
        }
    }

    // Returns the path of the first value that would not read back.
    private string? FindLoss<T>(T state, BinaryData content, JsonSerializerSettings? writtenWith)
    {
        var readers = writtenWith is null ? checkingOlder : reading;
        var copy = Read<T>(content, readers.Normal);
        var comparer = new StateComparer(writing) { SkipsObjectsWithCallbacks = true };
        var path = comparer.FindDifference(state, copy);
        if (path is not null || !comparer.HasSkippedCallback)
        {
            return path;
        }

        // An [OnDeserialized] method may change members on purpose. A copy for which it has not run shows which ones.
        // If the getters or setters cannot work without the method, these objects remain unchecked.
        return (string?)Contracts.TryGet(() =>
        {
            var untouched = Read<T>(content, readers.WithoutCallbacks);
            var changed = StateComparer.FindDifferentMembers(writing, copy, untouched);
            if (changed.Count > 0)
            {
                // These differ because of an initializer such as Guid.NewGuid().
                changed.ExceptWith(StateComparer.FindDifferentMembers(writing, untouched, Read<T>(content, readers.WithoutCallbacks)));
            }

            if (writtenWith == writingHidden)
            {
                // The method does not expect stored values in these members, and may add to them.
                changed.RemoveWhere(static member => member.IsHidden);
            }

            return new StateComparer(writing) { IgnoredMembers = changed }.FindDifference(state, copy);
        });
    }

    private sealed record Readers(JsonSerializerSettings Normal, JsonSerializerSettings WithoutCallbacks);

    private sealed record Outcome(BinaryData? Content, string? Problem, bool HasThrown = false)
    {
        // The caller rejects such a state and reports its size.
        public bool IsTooLarge => Content?.ToMemory().Length > LargeState.MaxBytes;
    }
}
