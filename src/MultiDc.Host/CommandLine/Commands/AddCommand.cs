using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine.Output;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc add KEY NUMBER</c></summary>
internal static class AddCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var key = ClientCommand.KeyArgument();
        var number = new Argument<long>("NUMBER") { Description = "The amount to add, which can be negative." };
        var keyspace = ClientCommand.KeyspaceOption();
        var session = ReadLevelOption.CreateSession();
        return new Command(
            "add",
            "Atomically add to the number stored in a key, and print the result. A missing key counts as 0. The amount is added only once, "
            + "even if the client has to retry the request.")
        { key, number, keyspace, session }
            .Connected(surroundings, parsed => async (work, cancellationToken) =>
            {
                var name = parsed.GetRequiredValue(key);
                var own = parsed.GetValue(session);
                var result = await work.ClientIn(own).AddAsync(
                    parsed.GetRequiredValue(keyspace), Encoding.UTF8.GetBytes(name), parsed.GetRequiredValue(number), null, work.Remaining, cancellationToken).ConfigureAwait(false);
                work.Results.Write(name, result, own?.Token);
                return CommandOutcomes.ExitCodeOf(result);
            });
    }
}
