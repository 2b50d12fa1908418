using System.CommandLine;
using MultiDc.Backup.Undelete;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.Host.GlobalGrains;
using MultiDc.OrleansProviders.Shared;

namespace MultiDc.Host.Backups;

/// <summary>The options and the output of <c>multidc backup restore --grain</c>.</summary>
internal sealed class GrainRollbackOptions
{
    public Option<string?> Grain { get; } = new("--grain")
    {
        Description = "Roll back one Orleans grain: its states and reminders become what they are in the backup. Requires --application. "
            + "With --missing-only, restore only its missing keys. " + TypedGrain.Forms,
        HelpName = "type/key",
    };

    public Option<string?> Application { get; } = new("--application")
    {
        Description = "With --grain, the application's name, as in the MultiDc:Application setting.",
        HelpName = "name",
    };

    public Option<string?> KeyType { get; } = TypedGrain.KeyTypeOption();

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

    /// <summary>Null if none of the options is given.</summary>
    /// <exception cref="CommandException">One of them is missing or malformed.</exception>
    public GrainToRollBack? Parse(ParseResult parsed, bool isDryRun)
    {
        var id = parsed.GetValue(Grain);
        var application = parsed.GetValue(Application);
        if (id is null && application is null && parsed.GetValue(KeyType) is null)
        {
            return null;
        }

        if (application is null || !ApplicationKeys.IsName(application))
        {
            throw new CommandException(ExitCode.WrongUsage, $"{Grain.Name} requires {Application.Name} with the application's name");
        }

        var typed = TypedGrain.Parse(id, parsed.GetValue(KeyType)) ?? throw new CommandException(
            ExitCode.WrongUsage, $"{Grain.Name} requires a grain's id in the form TYPE/KEY, such as cart/ada");
        return new(application, typed, isDryRun);
    }
}

/// <summary>The grain that an operator has named. Its keys depend on the key type of its class.</summary>
internal sealed record GrainToRollBack(string Application, TypedGrain Typed, bool IsDryRun)
{
    /// <exception cref="CommandException">The ID can mean two grains.</exception>
    public GrainRollbackRequest Resolve(GrainKeyTypes recorded)
    {
        var (grain, keyType) = Typed.Resolve(recorded);
        var keys = new ApplicationKeys(Application);
        return new(keys.StatesOf(grain), keys.RemindersOf(grain), keys.CopyMarksOf(grain), IsDryRun) { KeyType = keyType };
    }
}
