using System.CommandLine;
using MultiDc.CommandLine;

namespace MultiDc.Host.Shell;

/// <summary><c>multidc help [COMMAND]</c></summary>
internal static class HelpCommand
{
    public const string Name = "help";

    public static Command Create()
    {
        var names = new Argument<string[]>("COMMAND") { Description = "A command, such as 'keyspace create'. Default: all." };
        var command = new Command(Name, "Print the options and examples of a command, as --help does.") { names };
        command.SetAction(parsed =>
        {
            var root = parsed.RootCommandResult.Command;
            var (asked, path) = (root, new List<string>());

            // What follows the last command is an argument, as in 'help drill pause'.
            foreach (var name in (parsed.GetValue(names) ?? []).TakeWhile(_ => asked.Subcommands.Count > 0))
            {
                if (asked.Subcommands.FirstOrDefault(below => below.Name == name) is { } found)
                {
                    asked = found;
                    path.Add(name);
                }
                else if (asked.Arguments.Count == 0)
                {
                    throw new CommandException(ExitCode.WrongUsage, UsageProblems.Describe(name, asked));
                }
            }

            return root.Parse([.. path, "--help"]).Invoke(parsed.InvocationConfiguration);
        });
        return command;
    }
}
