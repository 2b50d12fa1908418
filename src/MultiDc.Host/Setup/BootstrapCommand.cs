using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Routing.Links;

namespace MultiDc.Host.Setup;

/// <summary><c>multidc bootstrap</c></summary>
internal static class BootstrapCommand
{
    private const string Description = """
        Let running silos that have no data create a new system, and wait until it exists.

        A silo that other machines can reach never creates a system by itself, because it cannot tell a first start from the loss of its
        disk. Run this command once, when a silo runs in every datacenter. You do not need it if the silos use the data folders that
        'multidc init' has written. Never run it to repair an existing system.

        The command requires the certificate of an administrator or a silo.
        """;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    public static Command Create(Surroundings surroundings) => new Command("bootstrap", Description).Connected(
        surroundings, _ => (work, cancellationToken) => RunAsync(work, surroundings, cancellationToken));

    private static async Task<ExitCode> RunAsync(ClientWork work, Surroundings surroundings, CancellationToken cancellationToken)
    {
        var startedAt = surroundings.Time.GetTimestamp();
        while (await AllowEverywhereAsync(work, cancellationToken).ConfigureAwait(false) is { Count: > 0 } obstacles)
        {
            if (surroundings.Time.GetElapsedTime(startedAt) >= work.Remaining)
            {
                throw new CommandException(
                    ExitCode.Unavailable, $"the system does not exist yet: {string.Join("; ", obstacles)}. See 'multidc status'");
            }

            await Task.Delay(Pause, surroundings.Time, cancellationToken).ConfigureAwait(false);
        }

        await surroundings.Error.WriteLineAsync("the system exists").ConfigureAwait(false);
        return ExitCode.Done;
    }

    // Returns what the system still waits for. Once it exists, it does not depend on a datacenter that is down.
    private static async Task<List<string>> AllowEverywhereAsync(ClientWork work, CancellationToken cancellationToken)
    {
        var obstacles = new List<string>();
        var silent = new List<string>();
        var exists = false;
        foreach (var datacenter in DatacentersOf(work.Links!))
        {
            var reply = await OperatorRequest.Change(datacenter, grain => grain.AllowBootstrapAsync(datacenter))
                .SendAsync(work, cancellationToken).ConfigureAwait(false);
            if (reply.Failure is Rejected { Reason: not RejectionReason.Unavailable } refusal)
            {
                throw new CommandException(CommandOutcomes.ExitCodeOf(refusal), refusal.Detail);
            }

            if (reply.Failure is not null)
            {
                silent.Add($"datacenter {datacenter} does not respond");
            }
            else if (reply.HasChanged)
            {
                obstacles.Add($"datacenter {datacenter} may now create it");
            }
            else
            {
                exists = true;
            }
        }

        return exists ? obstacles : [.. obstacles, .. silent];
    }

    // The command may know only one gateway, but the silo there knows all datacenters.
    private static DatacenterId[] DatacentersOf(IDatacenterLinks links) =>
    [
        .. links.Datacenters.Union(links.Datacenters.SelectMany(
            one => links.TryGetLink(one, out var link) && link.System is { } system ? system.Datacenters : [])),
    ];
}
