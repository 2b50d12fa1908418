using System.Buffers;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Serialization.Session;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>Format 1 of binary state: a header at which JSON readers fail, followed by Orleans' binary format.</summary>
internal sealed class BinaryState(Serializer orleans, TypeShapes shapes)
{
    private static ReadOnlySpan<byte> Header => "#orleans1\n"u8;

    public static bool IsFormatOf(ReadOnlySpan<byte> content) => content.StartsWith(Header);

    /// <param name="content">The stored state.</param>
    /// <param name="read">Receives its unknown members.</param>
    /// <param name="hasOtherMembers">True if the class has gained or lost a member. It is found only if the enums are renumbered.</param>
    public T? Read<T>(ReadOnlyMemory<byte> content, StateRead read, out bool hasOtherMembers)
    {
        using var reading = orleans.SessionPool.GetSession();
        var state = orleans.Deserialize<T>(content.Span[Header.Length..], reading);
        hasOtherMembers = false;
        if (!read.PrecedesWrite && read.Enums is not { IsRenumbered: true })
        {
            return state;
        }

        using var writing = orleans.SessionPool.GetSession();
        var fields = reading.ReferencedObjects.CurrentReferenceId;
        var again = TrySerialize(state, writing);
        var hasOtherCount = writing.ReferencedObjects.CurrentReferenceId != fields;
        if (again is { } written && !content.Span.StartsWith(written.Span))
        {
            new UnknownFields(reading, writing, read).Find(content[Header.Length..], written[Header.Length..]);
        }
        else if (again is null && UnknownFields.FindSkipped(reading))
        {
            read.Obstacle = "It has stored members that this version of the class lacks, and the class no longer fits the binary format.";
        }

        // A removed member can hide an added one from the count.
        hasOtherMembers = hasOtherCount || read.Unknown.Count > 0 || read.Obstacle is not null;
        return state;
    }

    /// <summary>Fails for a state that JSON may preserve better.</summary>
    public Attempt Write<T>(T state, StateWrite write)
    {
        try
        {
            using var session = orleans.SessionPool.GetSession();
            var content = Serialize(state, session);
            if (write.HasUnknown)
            {
                var whole = new DepthLimitedBuffer();
                whole.Write(Header);
                WireWriter.Insert(session, content[Header.Length..], write, whole);
                content = whole.Written;
            }

            string? obstacle = null;
            var differences = StateComparer.Compare(
                shapes, state, orleans.Deserialize<T>(content.Span[Header.Length..]),
                (shape, written, read, path) => obstacle ??= FindObstacle(shape, written, read, path), write.Types);
            if (obstacle is not null)
            {
                return Attempt.Failed(obstacle);
            }

            if (differences is [var difference, ..])
            {
                return Attempt.Failed($"{difference.Path} would change. It may lack an [Id], or contain half of an emoji.");
            }

            return new(content.ToArray(), differences);
        }
        catch (Exception exception) when (exception is not UnknownMemberException && StateTooLargeException.AllowsAnotherAttempt(exception))
        {
            var cause = exception.GetBaseException();
            var remedy = cause is CodecNotFoundException ? " Mark it with [GenerateSerializer], and its members with [Id]." : "";
            return Attempt.Failed(cause.Message + remedy);
        }
    }

    /// <summary>A value that Orleans loses when it sends the state to another silo. Null if there is none, or if sending fails.</summary>
    public StatePath? FindLostInTransit<T>(T state)
    {
        using var session = orleans.SessionPool.GetSession();
        if (TrySerialize(state, session) is not { } sent)
        {
            return null;
        }

        var received = orleans.Deserialize<T>(sent.Span[Header.Length..]);
        return StateComparer.Compare(shapes, state, received).Find(static one => one.IsInStoredData)?.Path;
    }

    private ReadOnlyMemory<byte>? TrySerialize<T>(T state, SerializerSession session)
    {
        try
        {
            return Serialize(state, session);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            // The state can still be read. Its next write chooses another format, or reports the reason.
            return null;
        }
    }

    private ReadOnlyMemory<byte> Serialize<T>(T state, SerializerSession session)
    {
        var buffer = new DepthLimitedBuffer();
        buffer.Write(Header);
        orleans.Serialize(state, buffer, session);
        return buffer.Written;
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

        if (Array.Find(shape.UnmarkedMembers, one => shapes.HoldsData(one, one.Get(written))) is { } unmarked)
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

    private static bool HasAccessorCode(TypeShape shape) =>
        Array.Exists(shape.Members, static one => one is { IsComputed: true, Role: MemberRole.Data });
}
