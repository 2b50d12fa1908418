using System.CommandLine;
using System.Text;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc get KEY</c></summary>
internal static class GetCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var key = ClientCommand.KeyArgument();
        var keyspace = ClientCommand.KeyspaceOption();
        var level = ReadLevelOption.Create();
        var raw = new Option<bool>("--raw")
        {
            Description = "Print the exact bytes of the value, without a trailing newline. Use 'put KEY -' to write a value in the same "
                + "way.",
        };
        var command = new Command(
            "get",
            "Print the value of a key. The value is always current, unless --level or the keyspace's settings allow stale reads. Exits "
            + "with code 1 if the key does not exist.")
        {
            key, keyspace, level, raw,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(raw) && result.GetValue<bool>("--json"))
            {
                result.AddError("specify either --raw or --json");
            }
        });
        return command.Connected(surroundings, parsed => async (work, cancellationToken) =>
        {
            var name = parsed.GetRequiredValue(key);
            var wanted = parsed.GetValue(level);
            var (space, bytes) = (parsed.GetRequiredValue(keyspace), Encoding.UTF8.GetBytes(name));
            var result = await (wanted is { } asked
                ? work.Client.GetAsync(space, bytes, asked, work.Remaining, cancellationToken)
                : work.Client.GetAsync(space, bytes, work.Remaining, cancellationToken)).ConfigureAwait(false);
            work.Results.Read(name, result, wanted?.OfSession?.Token, parsed.GetValue(raw) ? surroundings.OpenOut() : null);
            return CommandOutcomes.ExitCodeOf(result);
        });
    }
}
