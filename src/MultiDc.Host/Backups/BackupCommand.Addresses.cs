using System.CommandLine;
using System.Security.Cryptography;
using MultiDc.Backup.Stores;
using MultiDc.CommandLine;

namespace MultiDc.Host.Backups;

/// <summary><c>multidc backup key|fetch|forget</c></summary>
internal static partial class BackupCommand
{
    private const string Addresses = "s3://BUCKET/FOLDER, azure://ACCOUNT/CONTAINER/FOLDER, or the folder that silos back up to";

    private static Command KeyCommand(Surroundings surroundings)
    {
        var file = new Argument<string>("FILE") { Description = "The key file to create. It must not exist yet." };
        var command = new Command("key", "Create an encryption key for backups.") { file };
        command.SetAction(parsed =>
        {
            var (path, key) = (parsed.GetRequiredValue(file), RandomNumberGenerator.GetBytes(ObjectCodec.KeyBytes));
            var options =
                new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, Options = FileOptions.WriteThrough };
            try
            {
                using var writer = new StreamWriter(PrivateFile.Open(path, options));
                writer.Write($"{Convert.ToHexStringLower(key)}\n");
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
            {
                throw new CommandException(ExitCode.DataFolderUnusable, $"no key was created: {exception.Message}");
            }

            surroundings.Out.WriteLine(
                $"{path} has the key with the id {ObjectCodec.IdOf(key)}. Keep a copy outside the system: nobody can restore without it");
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static Command FetchCommand(Surroundings surroundings)
    {
        var (address, bucket, json) = (AddressArgument(), new BucketOptions(surroundings), JsonOption());
        var (folder, keyspaces) = (FolderArgument(
            "The folder to write the backup to."), KeyspacesOption("The keyspaces to fetch. Default: all."));
        var command = new Command("fetch", "Download a restore point from a backup address into a folder, as an unencrypted folder backup.")
        {
            address, folder, bucket.At, keyspaces, bucket.System, bucket.KeyFiles, bucket.CredentialsFile, json,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var actions = new BucketActions(surroundings, bucket.Open(parsed, parsed.GetRequiredValue(address)), false);
            var into = Open(surroundings, parsed.GetRequiredValue(folder)).Path;
            var fetched = await actions.FetchAsync(bucket.QueryOf(parsed, parsed.GetValue(keyspaces)), into, cancellationToken);
            ReportOf(surroundings, parsed.GetValue(json)).Listed(fetched.ToInfo());
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static Command ForgetCommand(Surroundings surroundings)
    {
        var (address, bucket, json) = (AddressArgument(), new BucketOptions(surroundings), JsonOption());
        var keyspaces = KeyspacesOption("The keyspaces whose backups to delete. Default: all keyspaces of --system.");
        var yes = new Option<bool>("--yes")
        {
            Description = "Delete the backups. Without this option, the command only shows what it would delete.",
        };
        var force = new Option<bool>("--force")
        {
            Description = "Also delete recent backups, and the backups of keyspaces that still exist.",
        };
        var command = new Command("forget",
            "Delete all backups of a dropped keyspace or a former system. Silos never delete the last backup automatically.")
        {
            address, keyspaces, bucket.System, yes, force, bucket.KeyFiles, bucket.CredentialsFile, json,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var query = bucket.QueryOf(parsed, parsed.GetValue(keyspaces));
            using var actions =
                new BucketActions(surroundings, bucket.Open(parsed, parsed.GetRequiredValue(address)), parsed.GetValue(json));
            await (query is { Keyspaces: null, System: null }
                ? throw new CommandException(ExitCode.WrongUsage, "name what to forget with --keyspace or --system")
                : actions.ForgetAsync(query, parsed.GetValue(yes), parsed.GetValue(force), cancellationToken));
            return (int)ExitCode.Done;
        });
        return command;
    }

    private static Argument<string> AddressArgument() => new("ADDRESS") { Description = $"{Addresses}." };
}
