using System.ComponentModel;
using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace MultiDc.Routing.Settings;

/// <summary>Lets settings whose names contain "Bytes" have a unit, such as <c>4Gi</c>, which the binder cannot read.</summary>
internal static class SizeSettings
{
    /// <summary>Replaces the sizes in a writable section with plain numbers, and returns a message for each invalid one.</summary>
    public static List<string> Expand(IConfigurationSection section, Type options)
    {
        var problems = new List<string>();
        foreach (var property in options.GetProperties().Where(static one => one.Name.Contains("Bytes", StringComparison.Ordinal)))
        {
            var setting = section.GetSection(property.Name);
            if (string.IsNullOrWhiteSpace(setting.Value) || new Int64Converter().IsValid(setting.Value))
            {
                continue;
            }

            if (ByteCount.TryParse(setting.Value, out var bytes))
            {
                setting.Value = bytes.ToString(CultureInfo.InvariantCulture);
            }
            else
            {
                problems.Add($"{setting.Path} '{setting.Value}' is not a size, such as 4Gi, 500MB or 1073741824");
            }
        }

        return problems;
    }
}
