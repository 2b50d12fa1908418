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
/// Chooses the format of each state by reading it back: binary if the application has asked for it, then ordinary JSON, and then an exact
/// copy. It reads all of them, whatever the options say.
/// </summary>
internal sealed class StateSerializer : IGrainStorageSerializer
{
    private static readonly ConditionalWeakTable<MultiDcStorageOptions, StateSerializer> Instances = [];

    private readonly MultiDcStorageOptions options;
    private readonly TypeShapes shapes;
    private readonly StateWarnings warnings;
    private readonly BinaryState binary;
    private readonly ExactJson exact;

    // Null if the application has chosen its own serializer.
    private readonly CompatibleJson? compatible;

    private StateSerializer(IServiceProvider services, MultiDcStorageOptions options)
    {
        this.options = options;
        var settings = services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings;
        shapes = new(CompatibleJson.Adapt(settings), services.GetService<IServiceProviderIsService>());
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

    /// <exception cref="StateTooLargeException">The state exceeds the limit. Its full size is not known.</exception>
    public BinaryData Serialize<T>(T? input)
    {
        var content = Write(input);
        StateTooLargeException.ThrowIfExceeded(content.Length);
        return content;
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

    /// <inheritdoc cref="AreEqual{T}"/>
    public bool AreEqual(Type state, BinaryData one, BinaryData other) =>
        typeof(StateSerializer).GetMethod(nameof(AreEqual), [typeof(BinaryData), typeof(BinaryData)])!.MakeGenericMethod(state)
            .CreateDelegate<Func<BinaryData, BinaryData, bool>>(this)(one, other);

    /// <summary>True if two stored states read back with the same data, whatever their formats.</summary>
    public bool AreEqual<T>(BinaryData one, BinaryData other) =>
        StateComparer.Compare(shapes, Deserialize<T>(one), Deserialize<T>(other)).TrueForAll(static found => !found.IsInStoredData);

    private BinaryData Write<T>(T? input)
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

    private Attempt WriteJson(CompatibleJson json, object? state, Type type)
    {
        var plain = json.Write(state, type);
        if (plain.HasNothing(options.StrictStateChecks ? Severity.Expected : Severity.Doubtful))
        {
            return plain;
        }

        try
        {
            var copy = exact.Write(state, type, widensNumbers: !options.StrictStateChecks);
            return plain.IsAcceptable(Refused) && !(copy.IsAcceptable(Refused) && copy.IsBetterThan(plain)) ? plain : copy;
        }
        catch (StateTooLargeException) when (plain.IsAcceptable(Refused))
        {
            return plain;
        }
    }

    private BinaryData Accept(Type type, Attempt attempt)
    {
        if (!attempt.IsAcceptable(Refused))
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

        return new(attempt.Content!);
    }
}
