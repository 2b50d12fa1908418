using System.CommandLine;
using MultiDc.CommandLine;

namespace MultiDc.Host.GlobalGrains;

/// <summary>A grain's ID on a command line.</summary>
/// <param name="Text">What was typed.</param>
/// <param name="KeyType">The value of <c>--key-type</c>.</param>
internal sealed record TypedGrain(string Text, GrainKeyType? KeyType)
{
    public const string Forms = "The key is written as in the application, such as cart/ann, order/42, or order/42+eu for a compound key.";

    private const string OptionName = "--key-type";

    public static Option<string?> KeyTypeOption()
    {
        var option = new Option<string?>(OptionName)
        {
            Description = "The type of the grain's key. Default: the type that the application's silos have recorded.",
            HelpName = "string|integer|guid",
        };
        option.AcceptOnlyFromAmong("string", "integer", "guid");
        return option;
    }

    /// <summary>Null if the text does not have the form TYPE/KEY.</summary>
    public static TypedGrain? Parse(string? text, string? keyType) => text is null || GrainKeyTypes.Unknown.Read(text) is []
        ? null
        : new(text, keyType is null ? null : Enum.Parse<GrainKeyType>(keyType, ignoreCase: true));

    /// <exception cref="CommandException">The text can mean two grains.</exception>
    public GrainReading Resolve(GrainKeyTypes recorded)
    {
        var readings = recorded.Read(Text, KeyType);
        return readings is [var only] ? only : throw new CommandException(
            ExitCode.WrongUsage,
            $"the key of {Shown.Quoted(Text)} can be {GrainKeyTypes.Describe(readings)}. No silo has recorded the key type of this "
                + $"class, so choose one with {OptionName}. Nothing was changed");
    }
}
