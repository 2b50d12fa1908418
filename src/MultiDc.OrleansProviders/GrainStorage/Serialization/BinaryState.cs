using System.Buffers;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization;

/// <summary>Format 1 of binary state: a header at which JSON readers fail, followed by Orleans' binary format.</summary>
internal sealed class BinaryState(Serializer orleans, TypeShapes shapes)
{
    private static ReadOnlySpan<byte> Header => "#orleans1\n"u8;

    public static bool IsFormatOf(ReadOnlySpan<byte> content) => content.StartsWith(Header);

    public T? Read<T>(ReadOnlySpan<byte> content) => orleans.Deserialize<T>(content[Header.Length..]);

    /// <summary>Fails for a state that JSON may preserve better.</summary>
    public Attempt Write<T>(T state)
    {
        try
        {
            var buffer = new DepthLimitedBuffer();
            buffer.Write(Header);
            orleans.Serialize(state, buffer);
            string? obstacle = null;
            var differences = StateComparer.Compare(
                shapes, state, Read<T>(buffer.WrittenSpan),
                (shape, written, read, path) => obstacle ??= FindObstacle(shape, written, read, path));
            if (obstacle is not null)
            {
                return Attempt.Failed(obstacle);
            }

            if (differences.Find(MayBeAvoided) is { } difference)
            {
                return Attempt.Failed($"{difference.Path} would change. It may lack an [Id], or contain half of an emoji.");
            }

            return new(buffer.WrittenSpan.ToArray(), differences);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            var cause = exception.GetBaseException();
            var remedy = cause is CodecNotFoundException ? " Mark it with [GenerateSerializer], and its members with [Id]." : "";
            return Attempt.Failed(cause.Message + remedy);
        }
    }

    // Finds code that a class relies on under JSON, and that Orleans does not run.
    private static string? FindObstacle(TypeShape shape, object written, object read, StatePath path)
    {
        if (shape.IsPlatform)
        {
            return null;
        }

        var contract = shape.Contract;
        if (shape.HasCallback || contract.OnSerializingCallbacks.Count > 0 || contract.OnDeserializingCallbacks.Count > 0)
        {
            return $"{path} has a callback such as [OnDeserialized], which Orleans would not call.";
        }

        if (shape.DeclaresConverter)
        {
            return $"{path} uses [JsonConverter], which Orleans would bypass.";
        }

        // Orleans calls only a parameterless constructor, and then replaces the objects that it has created and connected.
        var skipsConstructor = contract.DefaultCreator is null;
        var usesOtherConstructor = !skipsConstructor && contract is JsonObjectContract { OverrideCreator: not null };
        foreach (var field in shape.UnstoredFields)
        {
            var needsCode = skipsConstructor || HasAccessorCode(shape) || field.IsInitOnly
                || field.FieldType.IsAssignableTo(typeof(Delegate));
            if (usesOtherConstructor || (needsCode && StateComparer.Lacks(field, written, read)))
            {
                return $"{path}.{field.Name} has no [Id], and would lose what a constructor or setter may have put there.";
            }
        }

        return null;
    }

    // No format stores an unmarked member, but Orleans calls every setter, and a setter may change such a member.
    private bool MayBeAvoided(Difference difference)
    {
        if (difference.Severity > Severity.Expected || difference.Path.Members.FirstOrDefault() is not { } member)
        {
            return true;
        }

        var owner = shapes.Of(member.Owner);
        return owner.Contract.DefaultCreator is null || HasAccessorCode(owner);
    }

    private static bool HasAccessorCode(TypeShape shape) =>
        Array.Exists(shape.Members, static one => one is { IsComputed: true, Role: MemberRole.Data });
}
