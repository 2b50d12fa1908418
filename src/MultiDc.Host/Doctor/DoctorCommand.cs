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
        Find problems that would make the next incident worse, and show how to fix them. The command changes nothing.

        With --config, it also checks the configuration of a silo, and the Redis of its cluster. In that case, run it on the silo's
        machine. --timeout applies to each request.

        Exits with code 8 if something should be fixed, and with code 5 if no datacenter answers. Notes do not affect the exit code.
        """;

    public static Command Create(Surroundings surroundings)
    {
        var backups = new Option<string?>("--backups")
        {
            Description = "The folder where 'multidc backup create' stores backups. The newest one is checked.",
            HelpName = "folder",
        };
        var age = DurationOption.Create("--backup-age", "The maximum acceptable age of the newest backup.", TimeUnit.Hours, 24, 1, 100_000);
        var set = RunCommand.SetOption(
            "A setting that the silo receives through 'run --set'. It is used to check --config, and does not affect where doctor "
            + "connects.");
        var production = new Option<bool>("--production")
        {
            Description = "Also check the production checklist, and treat advice about applications and backups as warnings. Run it as an "
                + "administrator, because it reads the applications' keys.",
        };
        var connecting = new ConnectOptions(surroundings);
        var command = new Command("doctor", Description) { backups, age, set, production };
        connecting.AddTo(command);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var topology = connecting.TopologyOf(parsed);
            var finder = new FactFinder(
                surroundings, topology, connecting.TimeoutOf(parsed), parsed.GetValue<bool>("--verbose"), MachineNameResolver.Instance)
            {
                Settings = [.. (parsed.GetValue(set) ?? []).Select(RunCommand.ParseSetting)],
                IsProduction = parsed.GetValue(production),
            };
            var config = connecting.ConfigOf(parsed)?.FullName;
            if (config is null && finder.Settings.Count > 0)
            {
                throw new CommandException(ExitCode.WrongUsage, "--set requires the --config of a silo");
            }

            if (parsed.GetValue(backups) is { } place && (BackupAddress.IsUrl(place) || Bucket.IsIn(place)))
            {
                throw new CommandException(ExitCode.WrongUsage,
                    "--backups takes a folder, not an address: backups that silos write are checked automatically");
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
