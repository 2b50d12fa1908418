using System.CommandLine;
using MultiDc.Backup.Undelete;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Host.Backups;

/// <summary>The options and the output of <c>multidc backup restore --grain</c>.</summary>
internal sealed class GrainRollbackOptions
{
    public Option<string?> Grain { get; } = new("--grain")
    {
        Description = "Roll back one Orleans grain, such as cart/ada: its states and reminders become what they are in the backup. "
            + "Requires --application.",
        HelpName = "type/key",
    };

    public Option<string?> Application { get; } = new("--application")
    {
        Description = "With --grain, the application's name, as in the MultiDc:Application setting.",
        HelpName = "name",
    };

    public static void Report(TextWriter output, bool isJson, string backup, GrainRollbackRequest request, GrainRollbackResult result)
    {
        result.Deleted.ForEach(key => WriteChange("delete", key));
        result.Written.ForEach(key => WriteChange("put", key));
        if (isJson)
        {
            JsonLine.Write(output, new
            {
                Backup = backup, Keyspace = result.NameInBackup, As = result.Name, DryRun = request.IsDryRun,
                Written = result.Written.Count, Deleted = result.Deleted.Count,
            });
            return;
        }

        output.WriteLine($"keyspace {result.Name}: {request.Grain} {(request.IsDryRun ? "would be" : "was")} rolled back to backup "
            + $"{backup}, with {Counted.Of(result.Written.Count, "key")} written and {result.Deleted.Count} deleted");

        void WriteChange(string change, byte[] key)
        {
            if (!isJson)
            {
                output.WriteLine($"{change} {Shown.Of(key)}");
                return;
            }

            JsonLine.Write(output, writer =>
            {
                writer.WriteString("change", change);
                JsonLine.WriteBytes(writer, "key", key);
            });
        }
    }

    /// <summary>Null if neither option is given.</summary>
    /// <exception cref="CommandException">One of them is missing or malformed.</exception>
    public GrainRollbackRequest? Parse(ParseResult parsed, bool isDryRun)
    {
        var id = parsed.GetValue(Grain);
        var application = parsed.GetValue(Application);
        if (id is null && application is null)
        {
            return null;
        }

        if (application is null || !ApplicationKeys.IsName(application))
        {
            throw new CommandException(ExitCode.WrongUsage, $"{Grain.Name} requires {Application.Name} with the application's name");
        }

        if (!GrainId.TryParse(id, out var grain))
        {
            throw new CommandException(ExitCode.WrongUsage, $"{Grain.Name} requires a grain's id in the form TYPE/KEY, such as cart/ada");
        }

        var keys = new ApplicationKeys(application);
        return new(keys.StatesOf(grain), keys.RemindersOf(grain), keys.CopyMarksOf(grain), isDryRun);
    }
}
