using Microsoft.Extensions.Options;

namespace MultiDc.Client.Integrations;

/// <summary>Checks the options with one name, and reports all their problems.</summary>
internal sealed class OptionRules<TOptions>(string optionsName, Func<TOptions, IEnumerable<string>> problems) : IValidateOptions<TOptions>
    where TOptions : class
{
    public ValidateOptionsResult Validate(string? name, TOptions options) =>
        name != optionsName ? ValidateOptionsResult.Skip
        : problems(options).ToArray() is { Length: > 0 } found ? ValidateOptionsResult.Fail(found)
        : ValidateOptionsResult.Success;
}
