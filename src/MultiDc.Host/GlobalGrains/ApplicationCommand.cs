using System.CommandLine;
using System.Text;
using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansProviders.Applications;
using MultiDc.OrleansProviders.Shared;
using MultiDc.Ring;

namespace MultiDc.Host.GlobalGrains;

internal delegate Task<ExitCode> ApplicationWork(ConnectedApplication application, CancellationToken stop);

internal sealed record ConnectedApplication(MultiDcKeyspace Keyspace, string Name, bool IsJson)
{
    /// <summary>True if the keyspace is the one that <c>multidc app create</c> has named after the application.</summary>
    public bool HasOwnKeyspace { get; init; }

    public Task<GrainKeyTypes> ReadKeyTypesAsync(CancellationToken stop) => GrainKeyTypes.ReadAsync(Keyspace, Name, stop);
}

/// <summary>Creates commands that work on the keys of one Orleans application.</summary>
internal static class ApplicationCommand
{
    public static string Safe(string text) => Shown.Of(Encoding.UTF8.GetBytes(text));

    /// <summary><paramref name="prepare"/> runs before connecting, so that a wrong command line is reported immediately.</summary>
    public static Command Create(Surroundings surroundings, string name, string description, Func<ParseResult, ApplicationWork> prepare)
    {
        var application = new Argument<string>("APPLICATION")
        {
            Description = "The application's name, as in the MultiDc:Application setting.",
        };
        var keyspace = ClientCommand.KeyspaceOption();
        keyspace.Description = "The keyspace of the application's state. Without this option, the command uses the one that 'multidc app "
            + "create' has named after the application, if it exists.";
        var connecting = new ConnectOptions(surroundings);
        return new Command(name, description) { application, keyspace }.Connected(surroundings, connecting, parsed =>
        {
            var applicationName = parsed.GetRequiredValue(application);
            var keyspaceName = parsed.GetRequiredValue(keyspace);
            RequireNames(applicationName, keyspaceName);
            var work = prepare(parsed);
            return async (connected, stop) =>
            {
                try
                {
                    var own = parsed.GetResult(keyspace) is { Implicit: false }
                        ? null
                        : await FindOwnKeyspaceAsync(connected.Client, applicationName, stop);
                    var store = connected.Client.Keyspace(own ?? keyspaceName).WithTimeout(connected.Timeout);
                    return await work(new(store, applicationName, connecting.IsJson(parsed)) { HasOwnKeyspace = own is not null }, stop);
                }
                catch (MultiDcRejectedException refusal)
                {
                    throw new CommandException(CommandOutcomes.ExitCodeOf(refusal.Reason), Safe(refusal.Message), refusal);
                }
                catch (MultiDcUnavailableException refusal)
                {
                    throw new CommandException(CommandOutcomes.ExitCodeOf(refusal.Reason), Safe(refusal.Message), refusal);
                }
                catch (OrleansException unreadable)
                {
                    throw new CommandException(ExitCode.Rejected, Safe(unreadable.Message), unreadable);
                }
            };
        });
    }

    // Only a declared keyspace counts, because an application of an earlier release may have another one with its name.
    private static async Task<string?> FindOwnKeyspaceAsync(IMultiDcClient client, string application, CancellationToken stop)
    {
        var name = ApplicationLayout.Of(application, null, null).Keyspace;
        var keyspaces = await client.ListKeyspacesAsync(stop)
            ?? throw new CommandException(ExitCode.Unavailable, "no datacenter returned its keyspaces");
        return keyspaces.Any(one => one.Name == name && one.Purpose == KeyspacePurpose.Application) ? name : null;
    }

    private static void RequireNames(string application, string keyspace)
    {
        if (!Names.IsKeyspace(keyspace))
        {
            throw new CommandException(
                ExitCode.WrongUsage, $"{Shown.Quoted(keyspace)} is not a valid keyspace name. A name has {Names.Rule}");
        }

        if (!ApplicationKeys.IsName(application))
        {
            throw new CommandException(ExitCode.WrongUsage, $"{Shown.Quoted(application)} is not a valid application name. "
                + $"A name has 1 to {Names.MaxLength} letters, digits, dots, - and _");
        }
    }
}
