using System.Text;
using CsCheck;
using MultiDc.OrleansProviders.Shared;
using MultiDc.OrleansStreams.Core;
using MultiDc.OrleansStreams.Storage;

namespace MultiDc.OrleansStreams.Tests.Core;

/// <summary>Properties of names, keys and values.</summary>
[Trait("Tier", "quick")]
public sealed class EncodingTests
{
    private static readonly StreamKeys Keys = new(new(new string('a', Names.MaxLength)));

    private static readonly Gen<string> Texts = Gen.OneOf("a", "3A", "%", ":", "/", "{", "}", "\n", "\0", " ", "é", "\uFEFF", "😀")
        .Array[1, 40].Select(static parts => string.Concat(parts));

    private static readonly Gen<byte[]> Ids = Gen.OneOf(
        Texts.Select(static text => Encoding.UTF8.GetBytes(text)), Gen.Byte.Array[1, 20], Gen.Byte[97, 122].Array[1, 512]);

    private static readonly Gen<StreamId> StreamIds =
        Gen.Select(Gen.OneOf(Ids, Gen.Const(Array.Empty<byte>())), Ids, static (space, key) => StreamId.Create(space, key));

    private static readonly Gen<StreamEvent[]> Events = Gen.Select(
        Gen.Byte.Array[0, 300], Gen.Byte.Array[0, 3], Gen.Bool, Gen.Guid.Nullable(),
        static (payload, context, isTraced, onlyFor) => new StreamEvent(payload, context, isTraced ? "00-ab" : null, onlyFor)).Array[1, 4];

    private static readonly Gen<RecordKey> RecordKeys = Gen.Select(
        Gen.OneOf(Gen.Long[0, 200], Gen.Long[0, long.MaxValue - 1]), Gen.Int[0, 40_000], Gen.Long[0, long.MaxValue - 1], Gen.Long,
        static (number, index, bytes, at) => new RecordKey(new(number, index), bytes, at));

    [Fact]
    public void A_stream_name_keeps_its_provider_and_id_as_a_grain_key() => Gen.Select(Texts, StreamIds).Sample(static (provider, id) =>
    {
        var name = new StreamName($"{StreamName.Of(provider, id).Grain.Key}");
        Assert.Equal(provider, name.Provider);
        Assert.Equal(id.Namespace.ToArray(), name.Id.Namespace.ToArray());
        Assert.Equal(id.Key.ToArray(), name.Id.Key.ToArray());
    });

    [Fact]
    public void A_subscriber_keeps_its_grain_id() => Gen.Select(Ids, Ids).Sample(static (type, key) =>
    {
        var grain = new GrainId(new GrainType(type), new IdSpan(key));
        Assert.Equal(grain, new Subscriber(Guid.Empty, Subscriber.NameOf(grain), null).ToGrainId());
    });

    [Fact]
    public void Malformed_names_and_oversized_ids_are_refused()
    {
        Assert.All(
            ["", "a:b", "a:b:", "a:b:c:d", "a:b:%", "a:b:%4", "a:b:%zz"],
            static text => Assert.Throws<FormatException>(() => new StreamName(text).Id));
        var refusal = Assert.Throws<ArgumentException>(static () => StreamName.Of("events", StreamId.Create("a", new string('x', 1024))));
        Assert.Matches("at most 1024 bytes.*has 1025 bytes", refusal.Message);
    }

    [Fact]
    public void All_keys_of_a_batch_are_legal_and_have_the_same_tag() =>
        Gen.Select(Texts, StreamIds, RecordKeys).Sample(static (provider, id, record) =>
        {
            var name = StreamName.Of(provider, id);
            var tag = StreamKeys.TagOf(name);
            var outbox = Keys.Outbox(name, tag) + StreamKeys.OutboxEntry(ulong.MaxValue, 1, Guid.Empty);
            string[] keys =
            [
                Keys.Claim(tag), Keys.Head(tag), Keys.Subscription(tag, Guid.Empty), Keys.Record(tag, record),
                Keys.Parked(tag, Guid.Empty, record.Last), Keys.MarksAt(provider, DueMinutes.Now) + tag, outbox,
            ];
            Assert.All(keys, static key => Assert.Null(KeyLimits.DescribeKeyProblem(Encoding.UTF8.GetBytes(key))));
            Assert.All(keys, key => Assert.Equal(tag, key[key.IndexOf('{')..(key.IndexOf('}') + 1)]));
            Assert.Equal(tag, StreamKeys.SourceOf(outbox));
        });

    [Fact]
    public void Record_keys_are_read_back_and_sort_by_number() => Gen.Select(RecordKeys, RecordKeys).Sample(static (record, other) =>
    {
        var key = Keys.Record("{s}", record);
        Assert.Equal(record, StreamKeys.ParseRecord(Entry(key, default)));
        Assert.Equal(record.Last.Number < other.Last.Number, string.CompareOrdinal(key, Keys.RecordsFrom("{s}", other.Last.Number)) < 0);
    });

    [Fact]
    public void A_value_is_read_back_and_is_no_larger_than_its_events_claim() => Gen.Select(Texts, Events).Sample(static (text, events) =>
    {
        var header = new StreamAddress(text);
        var entry = Entry("key", EventValue.Of(header, events));
        Assert.Equal(header, EventValue.HeaderOf<StreamAddress>(entry));
        Assert.Equal(StoredValue.ToJson(events), StoredValue.ToJson(EventValue.EventsOf(entry)));
        Assert.InRange(entry.Value.Length, 0, StoredValue.OfJson(header).Length + 1 + StreamEvent.SizeOf(events));
    });

    [Fact]
    public void A_damaged_record_causes_no_other_exception_than_the_one_that_names_its_key() =>
        Gen.Select(Events, Gen.Int[0, 10_000], Gen.Byte).Sample(static (events, offset, replacement) =>
        {
            var key = Keys.Record("{s}", new(new(1, events.Length - 1), 0, 0));
            var value = EventValue.Of(new RecordStart(default, 0, 0), events).ToArray();
            var truncated = Entry(key, value.AsMemory(0, offset % value.Length));
            Assert.Contains(key, Assert.Throws<OrleansException>(() => EventValue.RecordOf(truncated)).Message);

            value[offset % value.Length] = replacement;
            Assert.True(Record.Exception(() => EventValue.RecordOf(Entry(key, value))) is null or OrleansException);
        });

    private static KeyValueEntry Entry(string key, ReadOnlyMemory<byte> value) =>
        new(Encoding.UTF8.GetBytes(key), value, default, default, 1);
}
