using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.Storage;

namespace MultiDc.Host.Stores;

/// <summary><c>multidc store</c>: inspects the data folder of a stopped silo.</summary>
internal static class StoreCommand
{
    public static Command Create(Surroundings surroundings) =>
        new("store",
            "Inspect the data folder of a stopped silo. The folder is never modified, and no silo can start in it while the command runs.")
        {
            StoreVerifyCommand.Create(surroundings),
            StoreInfoCommand.Create(surroundings),
            StoreExportCommand.Create(surroundings),
            Salvage.SalvageCommand.Create(surroundings),
        };

    public static Argument<string> FolderArgument() => new("FOLDER") { Description = "The data folder (MultiDc:DataFolder) of a stopped silo." };

    public static Option<bool> JsonOption() => new("--json") { Description = "Print the output as JSON, one object per line." };

    /// <summary>Runs the inspection on a thread of the pool, because it blocks while it reads from the disk.</summary>
    public static void Inspecting(this Command command, Argument<string> folder, Func<ParseResult, StoreInspection, CancellationToken, ExitCode> inspect) =>
        command.SetAction((parsed, cancellationToken) => Task.Run(
            () =>
            {
                try
                {
                    using var store = StoreInspection.Open(parsed.GetRequiredValue(folder));
                    return (int)inspect(parsed, store, cancellationToken);
                }
                catch (StoreOpenException exception)
                {
                    throw new CommandException(ExitCode.DataFolderUnusable, exception.Message, exception);
                }
                catch (StoreCorruptedException exception)
                {
                    throw new CommandException(ExitCode.StoreDamaged, exception.Message, exception);
                }
            },
            cancellationToken));
}
