using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.OrleansProviders.Applications;

namespace MultiDc.Host.Setup;

/// <summary><c>multidc app create</c></summary>
internal static class AppCommand
{
    private const string Description = """
        Create the keyspaces, permissions, certificates and settings of an Orleans application that calls UseMultiDcApplication.

        The silos run as the user NAME. A web tier runs as web@NAME, which can call grains and use the ASP.NET Core features, but cannot
        read or write grain state. Existing keyspaces and files stay as they are, so you can repeat the command after an interruption or an
        upgrade to add what is missing.
        """;

    public static Command Create(Surroundings surroundings) =>
        new("app", "Set up Orleans applications.") { CreateCommand(surroundings) };

    private static Command CreateCommand(Surroundings surroundings)
    {
        var name = new Argument<string>("NAME") { Description = "The application's name, which is also the name of its user." };
        var keyspace = new Option<string?>("--keyspace", "-k")
        {
            Description = "The keyspace for state and streams. Default: the application's name.",
            HelpName = "name",
        };
        var membership = new Option<string?>("--membership-keyspace")
        {
            Description = "The keyspace for Orleans' membership tables. Default: the application's name, followed by '-cluster'.",
            HelpName = "name",
        };
        var reminders = new Option<string?>("--reminder-keyspace")
        {
            Description = "A small keyspace for reminders, if the state will have many shards. Default: the keyspace for state.",
            HelpName = "name",
        };
        var folder = new Option<string?>("--folder", "-f")
        {
            Description = "The folder that has the CA in 'certs', and receives the settings in 'apps'. Default: the folder of "
                + "--addresses or --config, or the working folder.",
            HelpName = "folder",
        };
        var addresses = new Option<FileInfo?>("--addresses")
        {
            Description = "A configuration file with the gateways that the application should use, if this command reaches the system in "
                + "another way, such as a forwarded port. Default: the gateways of this command.",
            HelpName = "file",
        };
        var connecting = new ConnectOptions(surroundings);
        var command = new Command("create", Description) { name, keyspace, membership, reminders, folder, addresses };
        return command.Connected(surroundings, connecting, parsed =>
        {
            var layout = ApplicationLayout.Of(
                parsed.GetRequiredValue(name), parsed.GetValue(keyspace), parsed.GetValue(membership), parsed.GetValue(reminders));
            var source = parsed.GetValue(addresses) ?? connecting.ConfigOf(parsed);
            var root = Path.Combine(surroundings.WorkingFolder, parsed.GetValue(folder) ?? source?.DirectoryName ?? "");
            var system = parsed.GetValue(addresses) is { } file ? connecting.FromFile(file.FullName, null) : connecting.TopologyOf(parsed);
            var files = new ApplicationFiles(new(root, surroundings.Time), layout, system);
            files.RequireUsable();
            return async (work, cancellationToken) =>
            {
                var creation = new ApplicationCreation(work, layout, surroundings.Error);
                await creation.RunAsync(grantsPermissions: files.UsesTls, cancellationToken).ConfigureAwait(false);
                Explain(
                    surroundings.Out, connecting.IsJson(parsed), layout, files.WriteForSilos(surroundings.Error),
                    files.WriteForWebTier(surroundings.Error));
                return ExitCode.Done;
            };
        });
    }

    private static void Explain(
        TextWriter output, bool isJson, ApplicationLayout layout, IReadOnlyDictionary<string, string> files,
        IReadOnlyDictionary<string, string> webFiles)
    {
        if (isJson)
        {
            var result = new
            {
                Application = layout.Name, layout.Keyspace, layout.MembershipKeyspace, layout.ReminderKeyspace, SettingsFiles = files,
                WebSettingsFiles = webFiles,
            };
            CommandLine.Output.JsonLine.Write(output, result);
            return;
        }

        output.WriteLine($"{layout.Name} is ready, with state in '{layout.Keyspace}' and membership in '{layout.MembershipKeyspace}'.");
        if (layout.HasSeparateReminders)
        {
            output.WriteLine($"Its reminders are in '{layout.ReminderKeyspace}'.");
        }

        output.WriteLine($"Copy each folder to its datacenter, and set {ApplicationLayout.Section}:SettingsFile to its file:");
        foreach (var file in files.Values)
        {
            output.WriteLine($"  {file}");
        }

        if (webFiles.Count > 0)
        {
            output.WriteLine("Give a web tier, or any other Orleans client, these folders instead:");
        }

        foreach (var file in webFiles.Values)
        {
            output.WriteLine($"  {file}");
        }
    }
}
