using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc put KEY VALUE</c></summary>
internal static class PutCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var key = ClientCommand.KeyArgument();
        var value = new Argument<string>("VALUE") { Description = "The value, or '-' to read it from standard input, byte for byte." };
        var keyspace = ClientCommand.KeyspaceOption();
        var session = ReadLevelOption.CreateSession();
        var timeToLive = DurationOption.Optional(
            "--ttl",
            "The time to live, from 1 second to 366 days, after which the key is deleted. The key never expires early, but often expires "
                + "up to 1% late.",
            TimeToLive.MinLength.TotalSeconds, TimeToLive.MaxLength.TotalSeconds);
        return new Command("put", "Set the value of a key.") { key, value, keyspace, session, timeToLive }
            .Connected(surroundings, parsed =>
            {
                var name = parsed.GetRequiredValue(key);
                var bytes = parsed.GetRequiredValue(value) is var text && text == "-" ? ReadAll(surroundings.In) : Encoding.UTF8.GetBytes(text);
                return async (work, cancellationToken) =>
                {
                    var own = parsed.GetValue(session);
                    var (client, space, keyBytes) = (work.ClientIn(own), parsed.GetRequiredValue(keyspace), Encoding.UTF8.GetBytes(name));
                    var putting = parsed.GetValue(timeToLive) is { } seconds
                        ? client.PutAsync(space, keyBytes, bytes, new TimeToLive(TimeSpan.FromSeconds(seconds)), work.Remaining,
                            cancellationToken)
                        : client.PutAsync(space, keyBytes, bytes, work.Remaining, cancellationToken);
                    var result = await putting.ConfigureAwait(false);
                    work.Results.Write(name, result, own?.Token);
                    return CommandOutcomes.ExitCodeOf(result);
                };
            });
    }

    private static byte[] ReadAll(Stream input)
    {
        // One byte more than a value may have is enough to be refused, however much follows.
        var buffer = new byte[KeyLimits.MaxValueBytes + 1];
        var length = input.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        return length <= KeyLimits.MaxValueBytes
            ? buffer[..length]
            : throw new CommandException(ExitCode.Rejected, $"the value on standard input has more than {KeyLimits.MaxValueBytes} bytes");
    }
}
