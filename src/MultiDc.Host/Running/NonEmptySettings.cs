using Microsoft.Extensions.Configuration;

namespace MultiDc.Host.Running;

/// <summary>
/// A source whose empty values do not override earlier sources, so that a script's unset variable cannot turn security off. It still lists
/// their keys, so that they can be reported.
/// </summary>
internal sealed class NonEmptySettings(IConfiguration settings) : ConfigurationProvider, IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    public override void Load() => Data = settings.AsEnumerable().ToDictionary(StringComparer.OrdinalIgnoreCase);

    public override bool TryGet(string key, out string? value) => base.TryGet(key, out value) && !string.IsNullOrEmpty(value);
}
