using System.Globalization;
using System.Text;
using CsCheck;
using MultiDc.Server.Registers;

namespace MultiDc.Registers.Tests;

/// <summary>The stored value of a register: its bytes, and its operations against a simple model.</summary>
public sealed class RegisterValueTests
{
    private const ulong FirstRevision = 1000;

    private static readonly byte[] Key = "k"u8.ToArray();

    private static readonly Gen<string> AnyText =
        OneOf("", "x", "0", "7", "-1", "07", "+7", "-0", " 7", $"{long.MaxValue}", $"{long.MinValue}", "9223372036854775808");

    private static readonly Gen<WriteOperation> AnyStep = Gen.OneOf<WriteOperation>(
        AnyText.Select(static text => new PutOperation(Key, Bytes(text))),
        Gen.Const(new DeleteOperation(Key)),
        OneOf(0, 1, -1, 7, long.MaxValue, long.MinValue).Select(static delta => new AddOperation(Key, delta)));

    private static readonly Gen<WriteOperation> AnyOperation = Gen.OneOf<WriteOperation>(
        AnyStep,
        AnyText.Select(static text => new CompareAndSetOperation(Key, null, Bytes(text))),
        Gen.Select(AnyText, AnyText, static (expected, text) => new CompareAndSetOperation(Key, Bytes(expected), Bytes(text))),
        AnyStep.Select(static step => new BatchOperation(Key, [Compare.Exists(Key)], [step], [])));

    // They are on acceptors' disks: add a format, do not change these bytes.
    [Theory]
    [InlineData("01" + "2c01000000000000" + "0201000000000000" + "0300000000000000" + "6869", 300, 258, 3, "hi")]
    [InlineData("01" + "0807060504030201" + "0000000000000000" + "0000000000000000", 0x0102_0304_0506_0708, 0, 0, "")]
    [Trait("Check", "true")]
    public void Values_keep_their_bytes(string hex, ulong revision, ulong createRevision, ulong version, string text)
    {
        Assert.Equal(hex, Convert.ToHexStringLower(new RegisterValue(revision, createRevision, version, Bytes(text)).Encode()));
        var read = RegisterValue.Decode(Convert.FromHexString(hex), FirstRevision);
        Assert.Equal((revision, createRevision, version, text), (read.Revision, read.CreateRevision, read.Version, Text(read.Value)));
    }

    [Theory]
    [InlineData("02" + "2c01000000000000" + "0201000000000000" + "0300000000000000")]
    [InlineData("01" + "2c01000000000000")]
    public void A_later_format_or_a_short_value_is_refused(string hex) =>
        Assert.Throws<FormatException>(() => RegisterValue.Decode(Convert.FromHexString(hex), FirstRevision));

    [Fact]
    public void Operations_do_what_the_model_does_alone_and_together() => AnyOperation.Array[1, 32].Sample(
        static operations =>
        {
            var (model, bytes, told) = (new Model(null, FirstRevision, 0, 0), ReadOnlyMemory<byte>.Empty, new List<WriteResult>());
            foreach (var operation in operations)
            {
                (model, var outcome) = model.Apply(operation);
                (bytes, var results) = RegisterValue.Change(bytes, FirstRevision, [operation]);
                var value = RegisterValue.Decode(bytes, FirstRevision);
                var text = value.EntryOf(Key) is { } entry ? Text(entry.Value) : null;
                Assert.Equal(model, new(text, value.Revision, value.CreateRevision, value.Version));
                Assert.Equal($"{outcome} at {model.Revision}", Describe(results[0]));
                told.Add(results[0]);
            }

            var together = RegisterValue.Change(default, FirstRevision, operations);
            Assert.Equal(bytes.ToArray(), together.Value.ToArray());
            Assert.Equal(told.Select(Describe), together.Results.Select(Describe));
        },
        iter: 500);

    private static Gen<T> OneOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(i => values[i]);

    private static string Describe(WriteResult result) => result switch
    {
        AppliedBatch { Succeeded: false } batch => $"else at {batch.Revision.Value}",
        AppliedBatch batch => $"applied {batch.Results.Single().Number} at {batch.Revision.Value}",
        Applied applied => $"applied {(applied as AppliedNumber)?.Number} at {applied.Revision.Value}",
        Rejected { Revision: Revision revision } rejected => $"{rejected.Reason} at {revision.Value}",
        _ => $"{result}",
    };

    private static byte[] Bytes(string text) => Encoding.ASCII.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.ASCII.GetString(bytes.Span);

    private sealed record Model(string? Value, ulong Revision, ulong CreateRevision, ulong Version)
    {
        public (Model After, string Outcome) Apply(WriteOperation operation) => operation switch
        {
            PutOperation put => (Set(Text(put.Value)), "applied "),
            DeleteOperation => (new(null, Revision + 1, 0, 0), "applied "),
            CompareAndSetOperation set => (set.Expected is { } expected ? Text(expected) : null) == Value
                ? (Set(Text(set.Value)), "applied ") : (this, nameof(RejectionReason.PreconditionFailed)),
            AddOperation add => Add(add.Delta),
            _ => Value is null ? (this, "else") : Apply(((BatchOperation)operation).Then[0]),
        };

        private (Model, string) Add(long delta) =>
            !long.TryParse(Value ?? "0", CultureInfo.InvariantCulture, out var number) || $"{number}" != (Value ?? "0")
                ? (this, nameof(RejectionReason.NotAnInteger))
            : (decimal)number + delta != unchecked(number + delta) ? (this, nameof(RejectionReason.OutOfRange))
            : (Set($"{number + delta}"), $"applied {number + delta}");

        private Model Set(string value) => new(value, Revision + 1, Value is null ? Revision + 1 : CreateRevision, Version + 1);
    }
}
