using System.CommandLine;
using MultiDc.Backup.Stores;
using MultiDc.CommandLine;
using MultiDc.Host.Running;
using MultiDc.Routing.Links;

namespace MultiDc.Host.Doctor;

/// <summary><c>multidc doctor</c></summary>
internal static class DoctorCommand
{
    private const string Description = """
        Say what would hurt in the next incident, and how to mend it. It changes nothing.

        With --config, it also checks the configuration of a silo, and the Redis of its cluster. Run it on the
        machine of the silo then. Each question waits for an answer as long as --timeout says.

        Ends with 8 if something should be mended, and with 5 if no datacenter answers. Notes do not count.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var backups = new Option<string?>("--backups")
        {
            Description = "The folder where 'multidc backup create' stores backups. The newest one is checked.",
            HelpName = "folder",
        };
        var age = DurationOption.Create("--backup-age", "How old the newest backup may be.", TimeUnit.Hours, 24, 1, 100_000);
        var set = RunCommand.SetOption(
            "A setting that the silo gets by 'run --set'. It counts for the check of --config, and not for where doctor connects.");
        var connecting = new ConnectOptions(surroundings);
        var command = new Command("doctor", Description) { backups, age, set };
        connecting.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var topology = connecting.TopologyOf(parsed);
            var finder = new FactFinder(
                surroundings, topology, connecting.TimeoutOf(parsed), parsed.GetValue<bool>("--verbose"), MachineNameResolver.Instance)
            {
                Settings = [.. (parsed.GetValue(set) ?? []).Select(RunCommand.ParseSetting)],
            };
            var config = connecting.ConfigOf(parsed)?.FullName;
            if (config is null && finder.Settings.Count > 0)
            {
                throw new CommandException(ExitCode.WrongUsage, "--set goes with the --config of a silo");
            }

            if (parsed.GetValue(backups) is { } place && (BackupAddress.IsUrl(place) || Bucket.IsIn(place)))
            {
                throw new CommandException(ExitCode.WrongUsage, "--backups takes no address: silos tell of their own backups without it");
            }

            var facts = await finder.FindAsync(
                config, parsed.GetValue(backups), TimeSpan.FromHours(parsed.GetValue(age)), cancellationToken).ConfigureAwait(false);
            var diagnosis = Examination.Of(facts with { Connection = connecting.Repeat(parsed) });
            if (connecting.IsJson(parsed))
            {
                DiagnosisWriter.WriteJson(surroundings.Out, diagnosis);
            }
            else
            {
                DiagnosisWriter.WriteText(surroundings.Out, surroundings.OutWidth, diagnosis);
            }

            return (int)(facts.Silence is not null ? ExitCode.Unavailable : diagnosis.IsBad ? ExitCode.NeedsMending : ExitCode.Done);
        });
        return command;
    }
}
