using System.CommandLine;
using MultiDc.CommandLine;
using MultiDc.CommandLine.Output;
using MultiDc.OrleansStreams.Core;

namespace MultiDc.Host.Streams;

/// <summary>Names streams and subscriptions on the command line. An empty name is an error, and never means all of them.</summary>
internal static class StreamArguments
{
    public static Argument<string?> StreamArgument() => new("STREAM")
    {
        Description = "A stream as PROVIDER:NAMESPACE:KEY, such as events:orders:ann.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public static Option<string?> SubscriptionOption() => new("--subscription")
    {
        Description = "Only the events of this subscription of the stream.",
        HelpName = "id",
    };

    public static Option<bool> DryRunOption() => new("--dry-run") { Description = "Show what would happen, and change nothing." };

    public static Option<bool> YesOption() => new("--yes") { Description = "Do not ask for confirmation." };

    /// <summary>An unset variable in a script must not select anything.</summary>
    public static string? ParseName(ParseResult parsed, Option<string?> option)
    {
        var name = parsed.GetValue(option);
        return name is not null && string.IsNullOrWhiteSpace(name) ? throw WrongUsage($"{option.Name} is empty") : name;
    }

    public static StreamName? ParseStream(string? text)
    {
        if (text is null)
        {
            return null;
        }

        try
        {
            var typed = new StreamName(text);
            return StreamName.Of(typed.Provider, typed.Id);
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException)
        {
            throw WrongUsage($"{Shown.Quoted(text)} is not a stream name. Use PROVIDER:NAMESPACE:KEY, "
                + "with %3A for a colon and %25 for a percent sign inside a part");
        }
    }

    public static Guid? ParseSubscription(string? text, StreamName? stream)
    {
        if (text is null)
        {
            return null;
        }

        if (stream is null)
        {
            throw WrongUsage("--subscription needs a STREAM");
        }

        return Guid.TryParse(text, out var id)
            ? id
            : throw WrongUsage($"{Shown.Quoted(text)} is not a subscription id. Use the whole id that 'multidc streams' prints");
    }

    public static CommandException WrongUsage(string problem) => new(ExitCode.WrongUsage, problem);
}
