using MultiDc.OrleansProviders.GrainStorage.Serialization.Shapes;
using MultiDc.OrleansProviders.GrainStorage.Serialization.Versions;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.GrainStorage.Serialization.Binary;

/// <summary>
/// Finds the fields that Orleans has skipped during a read. It does not report them, so they are those that are missing when the state is
/// written again.
/// </summary>
internal sealed class UnknownFields(SerializerSession reading, SerializerSession writing, StateRead read)
{
    private readonly StoredSource source = new(StoredForm.Binary, []);

    /// <summary>The field in which a session has defined an object. Null if it has not written the object.</summary>
    public static WireField? FieldOf(object value, SerializerSession writing, List<WireField> written) =>
        writing.ReferencedObjects.GetOrAddReference(value, out var number) && number <= written.Count ? written[(int)number - 1] : null;

    /// <summary>True if a session has skipped a field other than a reference.</summary>
    public static bool FindSkipped(SerializerSession reading) => Enumerable.Range(1, (int)reading.ReferencedObjects.CurrentReferenceId)
        .Any(number => reading.ReferencedObjects.TryGetReferencedObject((uint)number) is UnknownFieldMarker);

    public void Find(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> again)
    {
        var (fields, written) = (WireReader.Read(stored, reading), WireReader.Read(again, writing));
        foreach (var field in fields)
        {
            if (ObjectOf(field) is { } value && FieldOf(value, writing, written) is { } known)
            {
                source.Objects[BinaryMember.KeyOf(field)] = value;
                Compare(field, known, value);
            }
        }

        if (ObjectOf(fields[0]) is null)
        {
            Compare(fields[0], written[0], owner: null);
        }
    }

    private object? ObjectOf(WireField field) =>
        field.WireType == WireType.TagDelimited
        && reading.ReferencedObjects.TryGetReferencedObject(field.Number) is { } value and not UnknownFieldMarker
            ? value
            : null;

    private void Compare(WireField stored, WireField known, object? owner)
    {
        var groups = known.Children.ToLookup(static one => (one.Level, one.Id));
        foreach (var group in stored.Children.GroupBy(static one => (one.Level, one.Id)))
        {
            if (!groups.Contains(group.Key))
            {
                Report(group.First(), owner);
            }

            // The items of a collection have one id. An object among them is compared on its own.
            foreach (var (child, counterpart) in group.Zip(groups[group.Key]))
            {
                if (child.WireType == WireType.TagDelimited && counterpart.WireType == WireType.TagDelimited && ObjectOf(child) is null)
                {
                    Compare(child, counterpart, owner: null);
                }
            }
        }
    }

    private void Report(WireField field, object? owner)
    {
        if (owner is null)
        {
            read.Obstacle ??= UnknownMemberException.Describe(BinaryMember.NameOf(field), "the binary format cannot keep it in a struct");
        }
        else if (!Platform.Owns(owner.GetType()))
        {
            read.Unknown.Add((owner, new BinaryMember(source, field)));
        }
    }
}
