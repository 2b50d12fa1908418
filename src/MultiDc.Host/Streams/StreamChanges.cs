using MultiDc.Client;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Commands;
using MultiDc.CommandLine.Output;
using MultiDc.Host.GlobalGrains;

namespace MultiDc.Host.Streams;

/// <summary>The steps that the commands that change streams have in common.</summary>
internal static class StreamChanges
{
    /// <exception cref="CommandException">The person has not confirmed.</exception>
    public static async Task ConfirmAsync(Surroundings surroundings, string what, CancellationToken stop)
    {
        var question = $"This permanently {what}. Type yes to continue: ";
        var answer = await Task.Run(() => Confirmation.Ask(surroundings, question), CancellationToken.None).WaitAsync(stop);
        if (answer is not ("yes" or "y"))
        {
            throw new CommandException(ExitCode.Cancelled, "not confirmed: nothing was deleted");
        }
    }

    /// <summary>Runs a change of many writes. If one of them fails, earlier ones may have been applied.</summary>
    public static async Task RunAsync(Task change, string advice)
    {
        try
        {
            await change;
        }
        catch (MultiDcException exception) when (exception is not MultiDcRejectedException { IsTransient: false })
        {
            throw new CommandException(ExitCode.UnknownOutcome, $"{advice}: {ApplicationCommand.Safe(exception.Message)}");
        }
    }

    public static void Write(Surroundings surroundings, ConnectedApplication application, object json, string text)
    {
        if (application.IsJson)
        {
            JsonLine.Write(surroundings.Out, json);
        }
        else
        {
            surroundings.Out.WriteLine(text);
        }
    }
}
