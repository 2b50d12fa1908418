using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Serializers;
using Orleans.Serialization.WireProtocol;

namespace MultiDc.OrleansProviders.Tests.Deployments;

/// <summary>Serializes the classes of a <see cref="StateVersion"/> as the codecs that Orleans generates at build time would.</summary>
internal sealed class VersionCodecs : ISpecializableCodec
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    public bool IsSupportedType(Type type) => type.Namespace == "Shop";

    public IFieldCodec GetSpecializedCodec(Type type) =>
        (IFieldCodec)Activator.CreateInstance((type.IsEnum ? typeof(EnumCodec<>) : typeof(ClassCodec<>)).MakeGenericType(type))!;

    private sealed class EnumCodec<T> : Enum32BaseCodec<T>
        where T : unmanaged, Enum;

    private sealed class ClassCodec<T> : IFieldCodec<T>
        where T : class, new()
    {
        private readonly SortedList<uint, FieldInfo> fields = new(typeof(T).GetFields(Instance).ToDictionary(IdOf));

        public void WriteField<TBufferWriter>(
            ref Writer<TBufferWriter> writer, uint fieldIdDelta, [AllowNull] Type expectedType, [AllowNull] T value)
            where TBufferWriter : IBufferWriter<byte>
        {
            if (ReferenceCodec.TryWriteReferenceField(ref writer, fieldIdDelta, expectedType, value))
            {
                return;
            }

            writer.WriteStartObject(fieldIdDelta, expectedType, typeof(T));
            var previous = 0u;
            foreach (var (id, member) in fields)
            {
                writer.Session.CodecProvider.GetCodec(member.FieldType)
                    .WriteField(ref writer, id - previous, member.FieldType, member.GetValue(value));
                previous = id;
            }

            writer.WriteEndObject();
        }

        [return: MaybeNull]
        public T ReadValue<TInput>(ref Reader<TInput> reader, Field field)
        {
            if (field.IsReference)
            {
                return ReferenceCodec.ReadReference<T, TInput>(ref reader, field);
            }

            var result = new T();
            ReferenceCodec.RecordObject(reader.Session, result);
            var id = 0u;
            for (var header = reader.ReadFieldHeader(); !header.IsEndBaseOrEndObject; header = reader.ReadFieldHeader())
            {
                id += header.FieldIdDelta;
                if (fields.TryGetValue(id, out var member))
                {
                    member.SetValue(result, reader.Session.CodecProvider.GetCodec(member.FieldType).ReadValue(ref reader, header));
                }
                else
                {
                    reader.ConsumeUnknownField(header);
                }
            }

            return result;
        }

        private static uint IdOf(FieldInfo field)
        {
            var property = Array.Find(typeof(T).GetProperties(), one => field.Name == $"<{one.Name}>k__BackingField");
            return (property ?? (MemberInfo)field).GetCustomAttribute<IdAttribute>()!.Id;
        }
    }
}
