using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace MultiDc.Routing.Settings;

/// <summary>
/// A setting that gets a warning. An empty number, time or switch is ignored, because the binder would turn it into zero, fail, or drop the
/// list element that contains it.
/// </summary>
internal sealed class DoubtfulSetting(string path, object owner, PropertyInfo property)
{
    public string Path => path;

    /// <summary>It names the current value, which is the default unless code has set another one.</summary>
    public string Warning => string.Create(
        CultureInfo.InvariantCulture, $"{path} is empty, so {property.GetValue(owner)} is used. Give the setting a value, or remove it");

    /// <summary>Finds the doubtful settings of a section, before or after it is bound to the options.</summary>
    public static List<DoubtfulSetting> FindAll(IConfiguration section, object options, bool ignoresEmptyModes = false) =>
    [
        .. Walk(section, options)
            .Where(one => IsEmpty(one.Setting, one.Member.PropertyType, ignoresEmptyModes))
            .Select(static one => new DoubtfulSetting(one.Setting.Path, one.Owner, one.Member)),
    ];

    /// <summary>Returns a copy of the section for the binder, without empty settings and with durations in the form of .NET.</summary>
    /// <exception cref="InvalidOperationException">A duration is invalid. The binder throws the same type.</exception>
    public static IConfigurationSection Prepare(IConfigurationSection section, object options, bool ignoresEmptyModes = false)
    {
        var values = ValuesOf(section).ToDictionary(StringComparer.OrdinalIgnoreCase);
        foreach (var one in Walk(section, options))
        {
            if (IsEmpty(one.Setting, one.Member.PropertyType, ignoresEmptyModes))
            {
                values.Remove(one.Setting.Path);
            }
            else if (one.IsDuration && !string.IsNullOrWhiteSpace(one.Setting.Value))
            {
                values[one.Setting.Path] = DurationSetting.Normalize(one.Setting.Path, one.Setting.Value);
            }
        }

        return new ConfigurationBuilder().AddInMemoryCollection(values).Build().GetSection(section.Path);
    }

    private static IEnumerable<Leaf> Walk(IConfiguration section, object options)
    {
        var found = new List<Leaf>();
        foreach (var setting in section.GetChildren())
        {
            if (SettingTypes.Find(options.GetType(), setting.Key) is not { PropertyType: var type } member)
            {
                continue;
            }

            if (SettingTypes.ElementOf(type) is { } element && SettingTypes.HasSettings(element))
            {
                found.AddRange(setting.GetChildren().SelectMany(each => Walk(each, Activator.CreateInstance(element)!)));
            }
            else if (SettingTypes.HasSettings(type) && member.GetValue(options) is { } nested)
            {
                found.AddRange(Walk(setting, nested));
            }
            else
            {
                found.Add(new(setting, options, member));
            }
        }

        return found;
    }

    private static bool IsEmpty(IConfigurationSection setting, Type type, bool ignoresEmptyModes)
    {
        if (!type.IsValueType || Nullable.GetUnderlyingType(type) is not null || setting.GetChildren().Any())
        {
            return false;
        }

        // The binder refuses "" for a mode. That must stay, or an unset variable could turn Access:Mode off.
        if (type.IsEnum && !ignoresEmptyModes)
        {
            return setting.Value is null;
        }

        return string.IsNullOrWhiteSpace(setting.Value);
    }

    // AsEnumerable would return null for a value that its source hides, as AddConfiguration does, and the binder would assign that null.
    private static IEnumerable<KeyValuePair<string, string?>> ValuesOf(IConfigurationSection section)
    {
        var below = section.GetChildren().SelectMany(ValuesOf);
        var hasValue = section is ConfigurationSection known ? known.TryGetValue(null, out _) : section.Value is not null;
        return hasValue ? below.Prepend(new(section.Path, section.Value)) : below;
    }

    private sealed record Leaf(IConfigurationSection Setting, object Owner, PropertyInfo Member)
    {
        public bool IsDuration => Member.PropertyType == typeof(TimeSpan) || Member.PropertyType == typeof(TimeSpan?);
    }
}
