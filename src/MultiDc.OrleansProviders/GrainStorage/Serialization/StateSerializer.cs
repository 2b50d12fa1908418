using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using MultiDc.Client;
using MultiDc.OrleansProviders.GrainStorage.Json;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Exact;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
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
    private readonly StateEnums enums;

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
        enums = new(types);
        var json = new CompatibleJson(shapes, types);
        exact = new(shapes, types, json);
        compatible = CompatibleJson.CanReplace(services, Configured, settings) ? json : null;
    }

    /// <summary>The serializer in the options, which checks nothing.</summary>
    public IGrainStorageSerializer Configured => options.GrainStorageSerializer;

    private Severity Refused => options.StrictStateChecks ? Severity.Expected : Severity.Loss;

    public static StateSerializer For(IServiceProvider services, MultiDcStorageOptions options) =>
        Instances.GetValue(options, one => new(services, one));

    /// <exception cref="StateTooLargeException">The state exceeds the limit. Its full size is not known.</exception>
    public BinaryData Serialize<T>(T? input) => Write(input, new(shapes), EnumTable.Empty);

    /// <summary>Writes a state that replaces a stored one, and keeps the remainder of that one.</summary>
    /// <exception cref="StateTooLargeException">The state exceeds the limit. Its full size is not known.</exception>
    public (BinaryData Content, Remainder Remainder) Serialize<T>(T? input, Remainder remainder)
    {
        // This comes first in any case, because it refuses a state that is too large or too deep to be searched.
        var write = new StateWrite(shapes);
        var content = Write(input, write, remainder.Enums);
        try
        {
            var next = remainder.PassOn(shapes, input, write);
            return (write.HasUnknown ? Write(input, write, remainder.Enums) : content, next);
        }
        catch (UnknownMemberException exception)
        {
            throw new MultiDcRejectedException(
                RejectionReason.InvalidArgument, $"A state of type {TypeNames.Short(typeof(T))} was not written. {exception.Message}");
        }
    }

    public T? Deserialize<T>(BinaryData input) => Read<T>(input, precedesWrite: false).State;

    /// <summary>Reads a state that may be written again.</summary>
    public (T? State, Remainder Remainder) DeserializeForWrite<T>(BinaryData input)
    {
        var (state, read) = Read<T>(input, precedesWrite: true);
        return (state, Remainder.Of(shapes, state, read));
    }

    /// <inheritdoc cref="BinaryState.FindLostInTransit{T}"/>
    public StatePath? FindLostInTransit<T>(T state) => compatible is null ? null : binary.FindLostInTransit(state);

    /// <inheritdoc cref="AreEqual{T}"/>
    public bool AreEqual(Type state, BinaryData one, BinaryData other) =>
        typeof(StateSerializer).GetMethod(nameof(AreEqual), [typeof(BinaryData), typeof(BinaryData)])!.MakeGenericMethod(state)
            .CreateDelegate<Func<BinaryData, BinaryData, bool>>(this)(one, other);

    /// <summary>True if two stored states read back with the same data, whatever their formats.</summary>
    public bool AreEqual<T>(BinaryData one, BinaryData other) =>
        StateComparer.Compare(shapes, Deserialize<T>(one), Deserialize<T>(other)).TrueForAll(static found => !found.IsInStoredData);

    private static StoredForm FormOf(ReadOnlySpan<byte> content)
    {
        if (BinaryState.IsFormatOf(content))
        {
            return StoredForm.Binary;
        }

        return content.StartsWith("#\n"u8) ? StoredForm.Exact : StoredForm.Json;
    }

    private (T? State, StateRead Read) Read<T>(BinaryData input, bool precedesWrite)
    {
        var content = input.ToMemory();
        var form = FormOf(content.Span);

        // The end of a text could imitate a table, and so could the output of the application's serializer.
        var mayHaveEnums = typeof(T) != typeof(string) && (compatible is not null || form != StoredForm.Json);
        var table = mayHaveEnums ? EnumTable.Find(content.Span, form) : null;
        var read = new StateRead { PrecedesWrite = precedesWrite, StoredEnums = table, Enums = enums.TranslationFor(table) };
        if (form == StoredForm.Binary)
        {
            return (ReadBinary<T>(content, read), read);
        }

        // The application may have changed Orleans' JSON settings since the state was written.
        if (Configured is JsonGrainStorageSerializer && ExactFormat.TryFind(content, out var copy))
        {
            return ((T?)exact.Read(copy, typeof(T), read), read);
        }

        return (compatible is null ? Configured.Deserialize<T>(input) : (T?)compatible.Read(content, typeof(T), read), read);
    }

    private T? ReadBinary<T>(ReadOnlyMemory<byte> content, StateRead read)
    {
        var state = binary.Read<T>(content, read, out var hasOtherMembers);
        if (read.Enums is not { IsRenumbered: true })
        {
            read.Enums?.EncounterAll();
            return state;
        }

        // Orleans has taken the numbers as they are. An exact copy translates them all, so none may come from an initializer.
        if (hasOtherMembers
            || exact.Write(state, typeof(T), new(shapes), widensNumbers: false) is not { Differences: [], Content: { } copy }
            || !ExactFormat.TryFind(copy, out var inner))
        {
            throw new JsonSerializationException(
                $"A binary state of type {TypeNames.Short(typeof(T))} cannot be read, because both its members and the numbers of an "
                + "enum have changed. Give the values of that enum their former numbers.");
        }

        return (T?)exact.Read(inner, typeof(T), new() { Enums = read.Enums });
    }

    private BinaryData Write<T>(T? input, StateWrite write, EnumTable foreign)
    {
        var content = WriteChecked(input, write) is { } attempt
            ? new(WithEnums(Accept(typeof(T), attempt), input, enums.TableFor(typeof(T), write.Types, foreign)))
            : Configured.Serialize(input);
        StateTooLargeException.ThrowIfExceeded(content.Length);
        return content;
    }

    private byte[] WithEnums(byte[] content, object? state, EnumTable table)
    {
        if (state is null || table.IsEmpty)
        {
            return content;
        }

        // The check has not seen the table, so it becomes a member only if no code of the application can object to that.
        var shape = shapes.Of(state.GetType());
        var skipsMembers = shape is { Kind: ShapeKind.Object, Contract: JsonObjectContract { ExtensionDataSetter: null } contract }
            && (contract.MissingMemberHandling ?? shapes.Settings.MissingMemberHandling) == MissingMemberHandling.Ignore
            && Contracts.ConverterOf(shape.Type, shapes.Settings) is null;
        return table.AddTo(content, FormOf(content), skipsMembers);
    }

    // Null if the application's own serializer writes the state. Unknown members cannot move into or out of the binary format.
    private Attempt? WriteChecked<T>(T? input, StateWrite write)
    {
        var unknown = write.FirstUnknown;
        if (unknown is null ? options.StateFormat == GrainStateFormat.Binary : unknown.Source.Form == StoredForm.Binary)
        {
            var attempt = binary.Write(input, write);
            if (attempt.Content is not null)
            {
                return attempt;
            }

            if (unknown is not null)
            {
                throw UnknownMemberException.Of(unknown, $"the state no longer fits the binary format: {attempt.Failure!.TrimEnd('.')}");
            }

            warnings.OnNotBinary(typeof(T), attempt.Failure!);
        }

        if (unknown?.Source.Form == StoredForm.Exact)
        {
            return exact.Write(input, typeof(T), write, widensNumbers: !options.StrictStateChecks);
        }

        return compatible is null ? null : WriteJson(compatible, input, typeof(T), write);
    }

    private Attempt WriteJson(CompatibleJson json, object? state, Type type, StateWrite write)
    {
        var plain = json.Write(state, type, write);
        if (plain.HasNothing(options.StrictStateChecks ? Severity.Expected : Severity.Doubtful))
        {
            return plain;
        }

        try
        {
            var copy = exact.Write(state, type, write, widensNumbers: !options.StrictStateChecks);
            return plain.IsAcceptable(Refused) && !(copy.IsAcceptable(Refused) && copy.IsBetterThan(plain)) ? plain : copy;
        }
        catch (Exception exception) when (exception is StateTooLargeException or UnknownMemberException && plain.IsAcceptable(Refused))
        {
            return plain;
        }
    }

    private byte[] Accept(Type type, Attempt attempt)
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

        return attempt.Content!;
    }
}
