using System.Runtime.CompilerServices;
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
    private readonly JsonSerializerSettings reading;

    private CheckedJsonSerializer(IGrainStorageSerializer original, JsonSerializerSettings settings)
    {
        Original = original;
        writing = new(settings)
        {
            DefaultValueHandling = DefaultValueHandling.Include,
            NullValueHandling = NullValueHandling.Include,
            ContractResolver = new WritingResolver(settings),
        };
        reading = new(writing) { ContractResolver = new ReadingResolver(settings) };
    }

    /// <summary>Orleans' serializer, which reads and writes format 1.</summary>
    public IGrainStorageSerializer Original { get; }

    /// <summary>Returns the substitute for Orleans' default serializer, or the serializer itself if the application chose it.</summary>
    public static IGrainStorageSerializer ReplaceDefault(IServiceProvider services, IGrainStorageSerializer configured) =>
        Substitutes.GetValue(
            configured, one => FindDefaultSettings(services, one) is { } settings ? new CheckedJsonSerializer(one, settings) : one);

    public BinaryData Serialize<T>(T? input)
    {
        var complete = Attempt(input, SerializeComplete);
        if (complete is { Content: not null, IsTooLarge: false, Problem: null })
        {
            return complete.Content;
        }

        // Some states work only in format 1, for example because a setter rejects null, or because it is smaller.
        var compact = Attempt(input, Original.Serialize);
        if (compact is { Content: not null, Problem: null })
        {
            return compact.Content;
        }

        if (complete.IsTooLarge)
        {
            return complete.Content!;
        }

        throw new MultiDcRejectedException(
            RejectionReason.InvalidArgument,
            $"A state of type {typeof(T)} would not read back as it was written. {complete.Problem} "
            + "Alternatively, set a GrainStorageSerializer that supports this state.");
    }

    public T? Deserialize<T>(BinaryData input) => input.ToMemory().Span is [(byte)CompleteMark, ..]
        ? JsonConvert.DeserializeObject<T>(input.ToString(), reading)
        : Original.Deserialize<T>(input);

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

    private BinaryData SerializeComplete<T>(T state)
    {
        var json = JsonConvert.SerializeObject(state, typeof(T), writing);
        return new(json is ['{' or '[', ..] ? CompleteMark + json : json);
    }

    private Outcome Attempt<T>(T state, Func<T, BinaryData> serialize)
    {
        try
        {
            var outcome = new Outcome(serialize(state), null);
            if (outcome.IsTooLarge || new StateComparer(writing).FindDifference(state, Deserialize<T>(outcome.Content!)) is not { } path)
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
                + " Mark each class in the state with [GenerateSerializer], and give it a constructor that Newtonsoft.Json can call.");
        }
    }

    private sealed record Outcome(BinaryData? Content, string? Problem)
    {
        // The caller rejects such a state and reports its size.
        public bool IsTooLarge => Content?.ToMemory().Length > LargeState.MaxBytes;
    }
}
