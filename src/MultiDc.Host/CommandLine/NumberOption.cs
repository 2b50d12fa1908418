using System.CommandLine;

namespace MultiDc.CommandLine;

/// <summary>Options that are numbers, and refuse those out of range at parsing.</summary>
internal static class NumberOption
{
    public static Option<T> Number<T>(string name, string description, T byDefault, string? helpName = null)
        where T : struct => new(name) { Description = description, HelpName = helpName, DefaultValueFactory = _ => byDefault };

    public static Option<T> Number<T>(string name, string description, T byDefault, T least, T most, string? helpName = null)
        where T : struct, IComparable<T>, IParsable<T>
    {
        var option = Number(name, description, byDefault, helpName);
        option.RequireRange(least, most);
        return option;
    }

    /// <summary>What is no number at all is refused by the parser itself.</summary>
    public static void RequireRange<T>(this Option option, T least, T most)
        where T : IComparable<T>, IParsable<T> => option.Validators.Add(result =>
        {
            if (result.Tokens is [var token]
                && T.TryParse(token.Value, null, out var value)
                && (value.CompareTo(least) < 0 || value.CompareTo(most) > 0))
            {
                result.AddError($"{option.Name} must be {(most.Equals(long.MaxValue) ? $"at least {least}" : $"{least} to {most}")}");
            }
        });
}
