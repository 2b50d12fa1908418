using CsCheck;
using MultiDc.CommandLine;
using MultiDc.Trials.Drills;

namespace MultiDc.Host.Tests.Drills;

/// <summary>The lines that a drill exchanges with its processes.</summary>
public sealed class OrderTests
{
    private static readonly Gen<string> Text = Gen.String[Gen.Char["ab1 \t\r\n\"\\{}[]:,!é"], 0, 12];
    private static readonly Gen<Order> AnyOrder = Gen.OneOf([.. OrderCodec.Types.Select(ValueOf)]).Select(static order => (Order)order);

    [Fact]
    public void Every_order_survives_the_pipe() => AnyOrder.Sample(
        static order =>
        {
            var line = OrderCodec.Format(order);
            Assert.DoesNotContain(line, char.IsControl);
            Assert.True(OrderCodec.TryParse(line, out var parsed), line);
            Assert.IsType(order.GetType(), parsed);
            Assert.All(order.GetType().GetProperties(), property => Assert.Equal(property.GetValue(order), property.GetValue(parsed)));
        },
        iter: 1_000, threads: 1);

    [Fact]
    public void A_line_with_truncated_arguments_is_refused() =>
        AnyOrder.Select(OrderCodec.Format).Where(static line => line.Contains(' '))
            .SelectMany(static line => Gen.Int[line.IndexOf(' '), line.Length - 1].Select(length => line[..length]))
            .Sample(static line => !OrderCodec.TryParse(line, out _), iter: 300, threads: 1);

    [Theory]
    [InlineData("")]
    [InlineData("work 1 1 2")]
    [InlineData("work null")]
    [InlineData("drop")]
    [InlineData("""drop {"Keyspace":null}""")]
    [InlineData("""rest {"Seconds":1}""")]
    public Task A_malformed_line_is_wrong_usage(string line) =>
        Assert.ThrowsAsync<CommandException>(() => DrillProcess.AnswerAsync(line, static _ => Task.FromResult<Answer?>(Answer.Done)));

    [Fact]
    public async Task A_failure_reaches_the_drill_and_is_not_confused_with_a_result()
    {
        const string Message = "!two\nlines";
        var failure = await DrillProcess.AnswerAsync("status", static _ => throw new DrillFailedException(Message));
        Assert.DoesNotContain('\n', failure.Line);
        Assert.Equal(Message, Assert.Throws<DrillFailedException>(failure.Read<string>).Message);
        Assert.Equal(Message, new StatusOrder().Answer(Message).Read<string>());
    }

    // Builds records through their constructors, so that new orders are covered too.
    private static Gen<object> ValueOf(Type type) => Type.GetTypeCode(type) switch
    {
        TypeCode.String => Boxed(Text),
        TypeCode.Boolean => Boxed(Gen.Bool),
        TypeCode.Int32 => Boxed(Gen.Int),
        TypeCode.Int64 => Boxed(Gen.Long),
        TypeCode.UInt64 => Boxed(Gen.ULong),
        TypeCode.Double => Boxed(Gen.Double[0, 1e9]),
        _ when type.GetElementType() is { } element => ValueOf(element).Array[0, 3].Select(items => ArrayOf(element, items)),
        _ => type.GetConstructors().Single().GetParameters()
            .Aggregate(
                Gen.Const(Enumerable.Empty<object>()),
                static (earlier, next) => earlier.Select(ValueOf(next.ParameterType), static (all, one) => all.Append(one)))
            .Select(arguments => type.GetConstructors().Single().Invoke([.. arguments])),
    };

    private static Gen<object> Boxed<T>(Gen<T> values) => values.Select(static value => (object)value!);

    private static object ArrayOf(Type element, object[] items)
    {
        var array = Array.CreateInstance(element, items.Length);
        items.CopyTo(array, 0);
        return array;
    }
}
