using System.Buffers;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Checks;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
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
            var buffer = new ArrayBufferWriter<byte>();
            buffer.Write(Header);
            orleans.Serialize(state, buffer);
            var comparison = StateComparer.Compare(shapes, state, Read<T>(buffer.WrittenSpan));
            if (comparison.FirstCallback is { } callback)
            {
                return Attempt.Failed($"{callback} has an [OnDeserialized] method, which Orleans would not call.");
            }

            if (comparison.FirstConverter is { } converted)
            {
                return Attempt.Failed($"{converted} uses [JsonConverter], which Orleans would bypass.");
            }

            if (comparison.FirstUninitialized is { } bare)
            {
                return Attempt.Failed($"{bare} has no parameterless constructor, so its members without [Id] would not be initialized.");
            }

            if (comparison.Differences.Find(MayBeAvoided) is { } difference)
            {
                return Attempt.Failed($"{difference.Path} would change. Check that it has an [Id].");
            }

            return new(buffer.WrittenSpan.ToArray(), comparison.Differences);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return Attempt.Failed(exception.GetBaseException().Message);
        }
    }

    // No format stores an unmarked member, but Orleans calls every setter, and a setter may change such a member.
    private bool MayBeAvoided(Difference difference)
    {
        if (difference.Severity > Severity.Expected || difference.Path.Members.FirstOrDefault() is not { } member)
        {
            return true;
        }

        var owner = shapes.Of(member.Owner);
        return owner.Contract.DefaultCreator is null
            || Array.Exists(owner.Members, static one => one is { IsComputed: true, Role: MemberRole.Data });
    }
}
