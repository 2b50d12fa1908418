using System.Buffers;
using System.Text.Json;

namespace MultiDc.CommandLine.Loading;

/// <summary>
/// Reads JSON objects that lines do not separate: the elements of an array, or objects over several lines, one after the other, as
/// <c>jq</c> prints them. What is no JSON ends the file, because nobody knows where the next object begins.
/// </summary>
internal sealed class JsonValuesRowReader(Stream stream, string keyColumn)
{
    private static readonly JsonReaderOptions Reading = new() { AllowMultipleValues = true, AllowTrailingCommas = true };

    private byte[] buffer = new byte[64 * 1024];
    private int start;
    private int end;
    private bool isAtEnd;
    private long line = 1;
    private JsonReaderState state = new(Reading);

    private enum Step
    {
        /// <summary>A bracket around the objects was passed over.</summary>
        Bracket,

        /// <summary>There is a whole value.</summary>
        Value,

        /// <summary>More must be read to tell.</summary>
        More,

        /// <summary>Nothing follows.</summary>
        End,
    }

    private static ReadOnlySpan<byte> WhiteSpace => " \t\r\n"u8;

    /// <summary>Whether this much of a file's beginning tells whether it <see cref="IsFor"/> this reader.</summary>
    public static bool IsEnough(ReadOnlySpan<byte> beginning) =>
        beginning.TrimStart(WhiteSpace) switch
        {
            [(byte)'[', .. var rest] => !rest.TrimStart(WhiteSpace).IsEmpty,
            var text => text.Contains((byte)'\n'),
        };

    /// <summary>Whether a file that begins like this is read here, and not line by line.</summary>
    public static bool IsFor(ReadOnlySpan<byte> beginning)
    {
        var text = beginning.TrimStart(WhiteSpace);
        return text.StartsWith("["u8)
            ? text[1..].TrimStart(WhiteSpace) is [(byte)'{', ..]
                || (text[1..].TrimStart(WhiteSpace) is [(byte)']', .. var rest] && rest.TrimStart(WhiteSpace).IsEmpty)
            : text.StartsWith("{"u8)
                && (
                    text[1..].TrimStart(" \t"u8) is [(byte)'\r' or (byte)'\n', ..]
                    || (!text.Contains((byte)'\n') && text.Contains((byte)'\r')));
    }

    public IEnumerable<RowLine> Read()
    {
        var row = new ArrayBufferWriter<byte>();
        while (true)
        {
            var (step, value, problem) = Next();
            if (problem is not null)
            {
                yield return problem;
                yield break;
            }

            switch (step)
            {
                case Step.Value:
                    yield return JsonRow.Of(line, value, keyColumn, row);
                    Consume(value.Length);
                    break;
                case Step.More when end - start > RowRules.MaxLineBytes:
                    yield return new RowProblem(line, $"the object is longer than {RowRules.MaxLineBytes} bytes", EndsFile: true);
                    yield break;
                case Step.More:
                    ReadMore();
                    break;
                case Step.End:
                    yield break;
            }
        }
    }

    private (Step Step, ReadOnlyMemory<byte> Value, RowProblem? Problem) Next()
    {
        var reader = new Utf8JsonReader(buffer.AsSpan(start, end - start), isAtEnd, state);
        try
        {
            if (!reader.Read())
            {
                return (isAtEnd ? Step.End : Step.More, default, null);
            }

            var from = (int)reader.TokenStartIndex;
            var isBracket =
                reader.TokenType == JsonTokenType.EndArray || (reader.TokenType == JsonTokenType.StartArray && reader.CurrentDepth == 0);
            if (!isBracket && !reader.TrySkip())
            {
                return (Step.More, default, null);
            }

            var length = (int)reader.BytesConsumed - from;
            state = reader.CurrentState;
            Consume(from);
            if (isBracket)
            {
                Consume(length);
                return (Step.Bracket, default, null);
            }

            return (Step.Value, buffer.AsMemory(start, length), null);
        }
        catch (JsonException exception)
        {
            return (Step.End, default, new(Math.Max(line, (exception.LineNumber ?? 0) + 1), JsonRow.Describe(exception), EndsFile: true));
        }
    }

    private void Consume(int length)
    {
        var passed = buffer.AsSpan(start, length);
        var breaks = passed.Count((byte)'\n');
        line += breaks > 0 ? breaks : passed.Count((byte)'\r');
        start += length;
    }

    private void ReadMore()
    {
        if (start > 0)
        {
            buffer.AsSpan(start, end - start).CopyTo(buffer);
            (start, end) = (0, end - start);
        }
        else if (end == buffer.Length)
        {
            Array.Resize(ref buffer, 2 * buffer.Length);
        }

        var read = stream.Read(buffer, end, buffer.Length - end);
        isAtEnd = read == 0;
        end += read;
    }
}
