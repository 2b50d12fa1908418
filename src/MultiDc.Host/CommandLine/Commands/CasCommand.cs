using System.CommandLine;
using System.Text;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc cas KEY --expect OLD | --expect-absent VALUE</c></summary>
internal static class CasCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var key = ClientCommand.KeyArgument();
        var value = new Argument<string>("VALUE") { Description = "The new value." };
        var expect = new Option<string?>("--expect") { Description = "The value that the key must currently have.", HelpName = "value" };
        var expectAbsent = new Option<bool>("--expect-absent") { Description = "Set the value only if the key does not exist." };
        var keyspace = ClientCommand.KeyspaceOption();
        var session = ReadLevelOption.CreateSession();
        var command = new Command(
            "cas",
            "Set a key only if it has the expected value (compare-and-set). You can also require that the key does not exist. If the "
            + "comparison fails, nothing changes and the command exits with code 3.")
        {
            key, value, expect, expectAbsent, keyspace, session,
        };
        command.Validators.Add(result =>
        {
            if (result.GetResult(expect) is { Implicit: false } == result.GetValue(expectAbsent))
            {
                result.AddError("cas needs either --expect VALUE or --expect-absent");
            }
        });
        return command.Connected(surroundings, parsed => async (work, cancellationToken) =>
        {
            var name = parsed.GetRequiredValue(key);
            var expected = parsed.GetValue(expectAbsent) ? (ReadOnlyMemory<byte>?)null : Encoding.UTF8.GetBytes(parsed.GetValue(expect)!);
            var own = parsed.GetValue(session);
            var result = await work.ClientIn(own).CompareAndSetAsync(
                parsed.GetRequiredValue(keyspace),
                Encoding.UTF8.GetBytes(name),
                expected,
                Encoding.UTF8.GetBytes(parsed.GetRequiredValue(value)),
                work.Remaining,
                cancellationToken).ConfigureAwait(false);
            work.Results.Write(name, result, own?.Token);
            return CommandOutcomes.ExitCodeOf(result);
        });
    }
}
