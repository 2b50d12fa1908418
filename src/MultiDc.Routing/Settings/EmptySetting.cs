using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;

#if MULTIDC_PROVIDERS
namespace MultiDc.OrleansProviders.Hosting;
#else
namespace MultiDc.Routing.Settings;
#endif

/// <summary>
/// A number, time or switch that is null or empty in the configuration. It is ignored with a warning, because the binder would turn it into
/// zero, fail, or drop the list element that contains it.
/// </summary>
internal sealed class EmptySetting(string path, object owner, PropertyInfo property)
{
    public string Path => path;

    /// <summary>Names the setting and its current value, which is the default unless code has set another one.</summary>
    public string Warning => string.Create(
        CultureInfo.InvariantCulture, $"{path} is empty, so {property.GetValue(owner)} is used. Give the setting a value, or remove it");

    /// <summary>Finds the empty settings of a section, before or after it is bound to the options.</summary>
    public static List<EmptySetting> FindAll(IConfiguration section, object options)
    {
        var found = new List<EmptySetting>();
        foreach (var setting in section.GetChildren())
        {
            if (SettingTypes.Find(options.GetType(), setting.Key) is not { PropertyType: var type } member)
            {
                continue;
            }

            if (SettingTypes.ElementOf(type) is { } element && SettingTypes.HasSettings(element))
            {
                found.AddRange(setting.GetChildren().SelectMany(each => FindAll(each, Activator.CreateInstance(element)!)));
            }
            else if (SettingTypes.HasSettings(type) && member.GetValue(options) is { } nested)
            {
                found.AddRange(FindAll(setting, nested));
            }
            else if (IsEmpty(setting, type))
            {
                found.Add(new(setting.Path, options, member));
            }
        }

        return found;
    }

    /// <summary>Returns the section without its empty settings, ready to be bound. The original is not changed.</summary>
    public static IConfigurationSection RemoveAll(IConfigurationSection section, object options)
    {
        var empty = FindAll(section, options).Select(static setting => setting.Path).ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (empty.Count == 0)
        {
            return section;
        }

        var rest = ValuesOf(section).Where(setting => !empty.Contains(setting.Key));
        return new ConfigurationBuilder().AddInMemoryCollection(rest).Build().GetSection(section.Path);
    }

    private static bool IsEmpty(IConfigurationSection setting, Type type)
    {
        if (!type.IsValueType || Nullable.GetUnderlyingType(type) is not null || setting.GetChildren().Any())
        {
            return false;
        }

#if MULTIDC_PROVIDERS
        // No mode of a provider affects security.
        return string.IsNullOrWhiteSpace(setting.Value);
#else
        // The binder refuses "" for a mode. That must stay, or an unset variable could turn Access:Mode off.
        return type.IsEnum ? setting.Value is null : string.IsNullOrWhiteSpace(setting.Value);
#endif
    }

    // AsEnumerable would return null for a value that its source hides, as AddConfiguration does, and the binder would assign that null.
    public static IEnumerable<KeyValuePair<string, string?>> ValuesOf(IConfigurationSection section)
    {
        var below = section.GetChildren().SelectMany(ValuesOf);
        var hasValue = section is ConfigurationSection known ? known.TryGetValue(null, out _) : section.Value is not null;
        return hasValue ? below.Prepend(new(section.Path, section.Value)) : below;
    }
}
