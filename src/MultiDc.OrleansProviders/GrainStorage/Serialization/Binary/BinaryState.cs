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

            if (differences is [var difference, ..])
            {
                return Attempt.Failed($"{difference.Path} would change. It may lack an [Id], or contain half of an emoji.");
            }

            return new(buffer.WrittenSpan.ToArray(), differences);
        }
        catch (Exception exception) when (StateTooLargeException.AllowsAnotherAttempt(exception))
        {
            var cause = exception.GetBaseException();
            var remedy = cause is CodecNotFoundException ? " Mark it with [GenerateSerializer], and its members with [Id]." : "";
            return Attempt.Failed(cause.Message + remedy);
        }
    }

    // Finds code that a class relies on under JSON, and that Orleans does not run.
    private string? FindObstacle(TypeShape shape, object written, object read, StatePath path)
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

        if (FindUnmarked(shape, written) is { } unmarked)
        {
            return $"{path}.{unmarked.Name} has no [Id], so it would change with its initializer.";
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

    private StateMember? FindUnmarked(TypeShape shape, object written)
    {
        foreach (var member in shape.UnmarkedMembers)
        {
            if (shapes.HoldsData(member, member.Get(written)))
            {
                return member;
            }
        }

        return null;
    }

    private static bool HasAccessorCode(TypeShape shape) =>
        Array.Exists(shape.Members, static one => one is { IsComputed: true, Role: MemberRole.Data });
}
