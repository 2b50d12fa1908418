using System.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc silo list</c></summary>
internal static class SiloListCommand
{
    public static Command Create(Surroundings surroundings)
    {
        var datacenters = BalanceCommand.DatacentersArgument();
        var connecting = new ConnectOptions(surroundings);
        var command = new Command("list", "List the silos in each datacenter, with their state and number of replicas.")
        {
            datacenters,
        };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var named = BalanceCommand.DatacentersOf(parsed.GetValue(datacenters));
            return async (work, cancellationToken) =>
            {
                var reports = await BalanceCommand.AskAllAsync(work, named, OperatorRequest.GetBalance, cancellationToken)
                    .ConfigureAwait(false);
                var silos = reports.SelectMany(
                    static one => one.Reply.Silos, static (one, silo) => (SiloName.Of(one.Datacenter, silo.Name), silo));
                Write(surroundings, [.. silos], connecting.IsJson(parsed));
                work.Results.Balance([.. reports.Where(static one => one.Reply.Failure is not null)]);
                return BalanceCommand.ExitCodeOf(reports.Select(static one => one.Reply.Failure));
            };
        });
    }

    private static void Write(Surroundings surroundings, (SiloName Name, SiloShare Share)[] silos, bool isJson)
    {
        if (isJson)
        {
            foreach (var (name, share) in silos)
            {
                JsonLine.Write(surroundings.Out, new
                {
                    Silo = name.ToString(), Datacenter = name.Datacenter.Value,
                    share.Replicas, share.IsRunning, share.IsLeaving, share.Weight,
                });
            }
        }
        else if (silos.Length > 0)
        {
            TextTable.Write(
                surroundings.Out, surroundings.OutWidth, ["SILO", "STATE", "REPLICAS", "WEIGHT"],
                [.. silos.Select(static one => RowOf(one.Name, one.Share))]);
        }
    }

    private static string[] RowOf(SiloName name, SiloShare silo) =>
        [$"{name}", (silo.IsRunning ? "running" : "down") + (silo.IsLeaving ? ", leaving" : ""), $"{silo.Replicas}", $"{silo.Weight}"];
}
