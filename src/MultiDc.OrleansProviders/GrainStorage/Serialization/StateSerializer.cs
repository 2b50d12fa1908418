using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Orleans.Serialization;
using Orleans.Storage;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>
/// Chooses the format of each state by reading it back: binary if the application has asked for it, then the JSON that all releases read,
/// and then an exact copy beside that JSON. It reads all of them, whatever the options say.
/// </summary>
internal sealed class StateSerializer : IGrainStorageSerializer
{
    private static readonly ConditionalWeakTable<MultiDcStorageOptions, StateSerializer> Instances = [];

    private readonly MultiDcStorageOptions options;
    private readonly StateWarnings warnings;
    private readonly BinaryState binary;
    private readonly ExactJson exact;

    // Null if the application has chosen its own serializer.
    private readonly CompatibleJson? compatible;

    private StateSerializer(IServiceProvider services, MultiDcStorageOptions options)
    {
        this.options = options;
        var settings = services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings;
        var shapes = new TypeShapes(CompatibleJson.Adapt(settings), services.GetService<IServiceProviderIsService>());
        var types = new StateTypes(services, shapes);
        warnings = new(services.GetRequiredService<ILogger<StateWarnings>>());
        binary = new(services.GetRequiredService<Serializer>(), shapes);
        exact = new(shapes, types);
        if (CompatibleJson.CanReplace(services, Configured, settings))
        {
            compatible = new(shapes, types);
        }
    }

    /// <summary>The serializer in the options, which checks nothing.</summary>
    public IGrainStorageSerializer Configured => options.GrainStorageSerializer;

    private Severity Refused => options.StrictStateChecks ? Severity.Expected : Severity.Loss;

    public static StateSerializer For(IServiceProvider services, MultiDcStorageOptions options) =>
        Instances.GetValue(options, one => new(services, one));

    public BinaryData Serialize<T>(T? input)
    {
        if (options.StateFormat == GrainStateFormat.Binary)
        {
            var attempt = binary.Write(input);
            if (attempt.Content is not null)
            {
                return Accept(typeof(T), attempt);
            }

            warnings.OnNotBinary(typeof(T), attempt.Failure!);
        }

        return compatible is null ? Configured.Serialize(input) : Accept(typeof(T), WriteJson(compatible, input, typeof(T)));
    }

    public T? Deserialize<T>(BinaryData input)
    {
        var content = input.ToMemory();
        if (BinaryState.IsFormatOf(content.Span))
        {
            return binary.Read<T>(content.Span);
        }

        // The application may have changed Orleans' JSON settings since the state was written.
        if (Configured is JsonGrainStorageSerializer && ExactFormat.TryFind(content, out var copy))
        {
            return (T?)exact.Read(copy, typeof(T));
        }

        return compatible is null ? Configured.Deserialize<T>(input) : (T?)compatible.Read(content, typeof(T));
    }

    /// <summary>The bytes that another release, or this one with another format, may have stored for a state.</summary>
    public IEnumerable<byte[]> AllFormsOf<T>(T state)
    {
        List<byte[]?> forms = [binary.Write(state).Content];
        if (compatible is null)
        {
            forms.Add((byte[]?)Contracts.TryGet(() => Configured.Serialize(state).ToArray()));
        }
        else
        {
            forms.AddRange([WriteJson(compatible, state, typeof(T)).Content, .. compatible.AllFormsOf(state, typeof(T))]);
        }

        return forms.OfType<byte[]>();
    }

    private Attempt WriteJson(CompatibleJson json, object? state, Type type)
    {
        var plain = json.Write(state, type);
        if (plain.IsTooLarge || plain.HasNothing(options.StrictStateChecks ? Severity.Expected : Severity.Doubtful))
        {
            return plain;
        }

        var copy = exact.Write(state, type, widensNumbers: !options.StrictStateChecks);
        if (plain.HasNothing(Refused) && !copy.IsBetterThan(plain))
        {
            return plain;
        }

        if (!copy.IsUsable)
        {
            return copy;
        }

        var both = copy with { Content = ExactFormat.Join(plain.Content, copy.Content) };
        if (!both.IsTooLarge)
        {
            return both;
        }

        // Only one of the two fits. Older releases need the plain one, but no data may be lost for them.
        return plain.HasNothing(Refused) ? plain : copy with { Content = ExactFormat.Join(null, copy.Content) };
    }

    // The caller rejects content that is too large, and reports its size.
    private BinaryData Accept(Type type, Attempt attempt)
    {
        if (attempt.Content is null || attempt.Differences.Exists(one => one.Severity >= Refused))
        {
            throw new MultiDcRejectedException(
                RejectionReason.InvalidArgument,
                $"A state of type {TypeNames.Short(type)} would not read back as it was written. {attempt.DescribeProblem()}");
        }

        foreach (var difference in attempt.Differences)
        {
            warnings.OnDifference(type, difference);
        }

        foreach (var member in attempt.PrivateFields)
        {
            warnings.OnPrivateField(member);
        }

        return new(attempt.Content);
    }
}
