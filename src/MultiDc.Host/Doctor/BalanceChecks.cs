using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;

namespace MultiDc.Host.Doctor;

/// <summary>Silos that are missing, drained or idle.</summary>
internal static class BalanceChecks
{
    public static IEnumerable<Finding> Of(SystemFacts facts)
    {
        foreach (var datacenter in facts.Datacenters)
        {
            if (datacenter.Balance is not { Failure: null } balance)
            {
                continue;
            }

            foreach (var silo in balance.Silos)
            {
                var name = SiloName.Of(datacenter.Name, silo.Name);
                if (silo is { IsLeaving: true, Replicas: 0 })
                {
                    yield return new(
                        Severity.Note, Check.Silos, $"Silo {name} is drained and has no replicas any more",
                        facts.Command($"silo remove {name}"));
                }
                else if (!silo.IsRunning)
                {
                    yield return new(
                        Severity.Warning, Check.Silos,
                        $"Silo {name} is down. " + (silo.Replicas == 0 ? "It had no replicas"
                            : $"{Counted.Of(silo.Replicas, "replica")} on it {(silo.Replicas == 1 ? "is" : "are")} unavailable, so the "
                                + "affected shards tolerate fewer failures"),
                        $"Start the silo. If it is permanently lost: {facts.Command($"silo forget {name} --lost")}");
                }
                else if (silo.IsLeaving)
                {
                    yield return new(
                        Severity.Note, Check.Silos,
                        $"Silo {name} is being drained, and has {Counted.Of(silo.Replicas, "replica")} left",
                        $"{facts.Command("balance")}    # shows what moves, and what is stuck");
                }
            }

            string[] idle =
            [
                .. balance.Silos.Where(static silo => silo is { IsRunning: true, IsLeaving: false, Replicas: 0 })
                    .Select(silo => SiloName.Of(datacenter.Name, silo.Name).ToString()),
            ];
            if (!balance.IsOn && idle.Length > 0 && balance.Silos.Any(static silo => silo.Replicas > 1))
            {
                yield return new(
                    Severity.Warning, Check.Balance,
                    $"{Examination.Name(idle)} {(idle.Length == 1 ? "has" : "have")} no replicas, because balance is off in "
                    + $"{datacenter.Name}. The other silos do all the work",
                    facts.Command($"balance on {datacenter.Name}"));
            }

            if (balance.Stuck.Length > 0)
            {
                yield return new(
                    Severity.Warning, Check.Balance,
                    $"Replicas of {datacenter.Name} cannot move: {string.Join("; ", balance.Stuck)}",
                    $"{facts.Command("balance")}    # shows them");
            }
        }
    }
}
