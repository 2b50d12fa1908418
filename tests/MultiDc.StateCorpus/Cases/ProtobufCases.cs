using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using MultiDc.StateCorpus.States.Messages;

namespace MultiDc.StateCorpus.Cases;

/// <summary>Messages that protoc generates, and the well-known types.</summary>
internal static class ProtobufCases
{
    public static void AddTo(Corpus corpus)
    {
        corpus.Everywhere("protobuf/optional-unset", () => new Limits { Owner = "Ada" }, v => $"{v.Owner} | {v.HasDailyLimit}");
        corpus.Everywhere("protobuf/oneof-unset", () => new Payment(), v => Print(v.MethodCase));
        corpus.Member("protobuf/all-unset", () => (new Limits(), new Payment()), Print).IsRequiredAsValue = true;
        Message(corpus, "optional-set", new Limits { DailyLimit = 5 });
        Message(corpus, "optional-zero", new Limits { DailyLimit = 0 }, refusable: true);
        Message(corpus, "oneof-first", new Payment { Card = 4 });
        Message(corpus, "oneof-last", new Payment { Voucher = 4 });
        Message(corpus, "oneof-zero", new Payment { Card = 0 }, refusable: true);
        Message(corpus, "oneof-text", new Recipient { Email = "ada@example.com" }, refusable: true);
        Message(corpus, "oneof-text-unset", new Recipient(), refusable: true);
        Message(corpus, "repeated", new Invoice { Payments = { new Payment { Card = 1 }, new Payment() }, Status = Status.Paid });
        Message(corpus, "map", new Invoice { Labels = { ["a"] = "2027-01-02T09:00:00Z" } });
        Message(corpus, "wrapper", new Invoice { Discount = 0, Due = new() { Seconds = 5 } });
        Message(corpus, "bytes", new Attachment { Content = ByteString.CopyFrom(1, 2) }, refusable: true);
        Message(corpus, "bytes-empty", new Attachment(), refusable: true);
        Message(corpus, "Timestamp", new Timestamp { Seconds = 1_800_000_000, Nanos = 1 });
        Message(corpus, "Duration", new Duration { Seconds = -5 });
        Message(corpus, "FieldMask", FieldMask.FromString("a,b.c"));
        Message(corpus, "Struct", Struct.Parser.ParseJson("""{"a":1,"b":[false,null,"c"]}"""), refusable: true);
        Message(corpus, "Any", Any.Pack(new Payment { Card = 1 }), refusable: true);
        corpus.Member("protobuf/ByteString", () => ByteString.CopyFrom(1, 2), InOrder, refusable: true);
        corpus.Member("protobuf/beside-unknown-field", () => Payment.Parser.ParseFrom(new byte[] { 8, 4, 72, 1 }), v => Print(v.Card));
    }

    private static void Message<T>(Corpus corpus, string name, T message, bool refusable = false)
        where T : IMessage<T> =>
        corpus.Member($"protobuf/{name}", message.Clone, v => $"{v} {Convert.ToHexString(v.ToByteArray())}", refusable);
}
