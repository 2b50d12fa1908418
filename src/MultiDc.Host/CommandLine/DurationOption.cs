using System.CommandLine;
using System.CommandLine.Parsing;
using System.Numerics;

namespace MultiDc.CommandLine;

/// <summary>The unit of an option's value, and of a number that somebody writes without a unit.</summary>
/// <param name="Name">In the plural.</param>
/// <param name="Length">How long it is.</param>
/// <param name="Examples">Times that make sense for such an option.</param>
internal sealed record TimeUnit(string Name, TimeSpan Length, string Examples)
{
    public static readonly TimeUnit Seconds = new("seconds", TimeSpan.FromSeconds(1), "30s, 20m or 1h30m");
    public static readonly TimeUnit Minutes = new("minutes", TimeSpan.FromMinutes(1), "90s or 2h");
    public static readonly TimeUnit Hours = new("hours", TimeSpan.FromHours(1), "36h or 7d");
    public static readonly TimeUnit Days = new("days", TimeSpan.FromDays(1), "90d");
}

/// <summary>Options that take a length of time: a number in the option's own unit, or a <see cref="Duration"/>.</summary>
internal static class DurationOption
{
    public static Option<T> Create<T>(string name, string description, TimeUnit unit, T byDefault, T least, T most)
        where T : struct, INumber<T> => new(name)
        {
            Description = Describe(description, unit),
            HelpName = "time",
            DefaultValueFactory = _ => byDefault,
            CustomParser = result => Read(result, name, unit, least, most) ?? byDefault,
        };

    /// <summary>An option in seconds that has no default value.</summary>
    public static Option<double?> Optional(string name, string description, double leastSeconds, double mostSeconds) => new(name)
    {
        Description = Describe(description, TimeUnit.Seconds),
        HelpName = "time",
        CustomParser = result => Read(result, name, TimeUnit.Seconds, leastSeconds, mostSeconds),
    };

    private static string Describe(string description, TimeUnit unit) =>
        $"{description} Specify {unit.Name}, or a duration such as {unit.Examples}.";

    private static T? Read<T>(ArgumentResult result, string name, TimeUnit unit, T least, T most)
        where T : struct, INumber<T>
    {
        var text = result.Tokens[0].Value;
        var length = Duration.Parse(text, unit.Length);
        var value = length is { } known ? T.CreateSaturating(known) : T.TryParse(text, null, out var bare) ? bare : (T?)null;
        if (value is not { } number)
        {
            result.AddError($"{name}: '{text}' is neither a number of {unit.Name} nor a time such as {unit.Examples}");
        }
        else if (number is int && length % 1 > 0)
        {
            result.AddError($"{name}: '{text}' is not a whole number of {unit.Name}");
        }
        else if (!(number >= least && number <= most))
        {
            result.AddError($"{name} must be {least} to {most} {unit.Name}");
        }

        return value;
    }
}
