using System.CommandLine;
using MultiDc.CommandLine.Status;
using MultiDc.Grains;
using MultiDc.Routing.Links;

namespace MultiDc.CommandLine.Commands;

/// <summary><c>multidc status</c></summary>
internal static class StatusCommand
{
    private const string Description = """
        Print the members and keyspaces of the system, the state of every replica, and a verdict. The verdict is "safe" if every replica
        is running, follows its leader and has caught up. Exits with code 5 if no replica answers, or if the list of replicas is not
        complete.

        During a rolling restart, wait after each silo:

          multidc status --wait safe --timeout 600
        """;

    public static Command Create(Surroundings surroundings)
    {
        var wait = new Option<string?>("--wait")
        {
            Description = "Wait until the system reaches this verdict. Exits with code 5 if --timeout expires first.",
        };
        wait.AcceptOnlyFromAmong("safe");
        return new Command("status", Description) { wait }.Connected(surroundings, parsed => async (work, cancellationToken) =>
        {
            var untilSafe = parsed.GetValue(wait) is not null;
            var look = await StatusLook
                .TakeAsync(work.Client, untilSafe, work.Remaining, surroundings.Time, surroundings.Error, cancellationToken)
                .ConfigureAwait(false);
            work.Results.Status(look.Ring, look.Replicas, SecurityOf(work.Links), look.Verdict);
            return look.IsIncomplete || (untilSafe && !look.Verdict.IsSafe)
                ? throw new CommandException(ExitCode.Unavailable, look.Verdict.ToString())
                : look.IsSilent ? ExitCode.Unavailable : ExitCode.Done;
        });
    }

    private static SystemSecurity SecurityOf(IDatacenterLinks? links)
    {
        var (open, silos) = (new List<OpenDatacenter>(), new List<SiloSecurity>());
        foreach (var datacenter in links?.Datacenters ?? [])
        {
            if (links!.TryGetLink(datacenter, out var link) && link.System is { } system)
            {
                silos.AddRange(system.Silos.IsDefault ? [] : system.Silos);
                if (system.Open is { } reason)
                {
                    open.Add(new(datacenter, reason));
                }
            }
        }

        return new(open, silos);
    }
}

/// <summary>How the system is protected, as far as its datacenters say so.</summary>
/// <param name="Open">The datacenters that are insecure.</param>
/// <param name="Silos">How each silo protects it.</param>
internal sealed record SystemSecurity(IReadOnlyList<OpenDatacenter> Open, IReadOnlyList<SiloSecurity> Silos)
{
    /// <summary>Nothing is known.</summary>
    public static SystemSecurity Unknown { get; } = new([], []);
}

/// <summary>A datacenter that is insecure.</summary>
/// <param name="Datacenter">The datacenter.</param>
/// <param name="Reason">What it lacks.</param>
internal sealed record OpenDatacenter(DatacenterId Datacenter, string Reason);
