using Microsoft.Extensions.Configuration;
using static MultiDc.Routing.Settings.SettingTypes;

namespace MultiDc.Routing.Settings;

/// <summary>Reads a section of the configuration, and finds the settings that the binder would silently ignore.</summary>
internal static class SettingsSection
{
    // Unless it is strict, the binder silently drops list elements that it cannot convert.
    private static readonly Action<BinderOptions> Strict = static binder => binder.ErrorOnUnknownConfiguration = true;

    private delegate string DescribeUnknown(IConfigurationSection setting, IEnumerable<string> known);

    /// <summary>Sets the options from the section, strictly.</summary>
    /// <param name="section">The section.</param>
    /// <param name="options">The options. They are set only if there is no problem.</param>
    /// <param name="others">
    /// Types of other options that are read from the same section. Settings that only they have are not reported as unknown.
    /// </param>
    /// <returns>The problems, in sentences for the operator. Empty if there are none.</returns>
    public static IReadOnlyList<string> Bind(IConfigurationSection section, object options, params Type[] others)
    {
        Type[] types = [.. WithProviders(options.GetType()), .. others];
        var problems = section.GetChildren().SelectMany(setting => Mistakes(setting, types, DescribeWithAllKnown)).ToList();
        var own = SettingsOf(section, options.GetType());
        problems.AddRange(SizeSettings.Expand(own, options.GetType()));
        if (problems.Count == 0)
        {
            try
            {
                DoubtfulSetting.Prepare(own, options).Bind(options, Strict);
            }
            catch (InvalidOperationException exception)
            {
                problems.Add(exception.InnerException is InvalidOperationException cause ? cause.Message : exception.Message);
            }
        }

        return problems;
    }

    /// <summary>The settings that the binder ignores unless it is strict.</summary>
    /// <param name="section">The section.</param>
    /// <param name="type">The type of the options.</param>
    /// <param name="others">The names of further settings in the section, which somebody else reads.</param>
    /// <returns>A sentence for each, with what was probably meant.</returns>
    public static IReadOnlyList<string> Ignored(IConfigurationSection section, Type type, IReadOnlyCollection<string> others)
    {
        return [.. section.GetChildren()
            .Where(setting => !others.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
            .SelectMany(setting => Mistakes(setting, WithProviders(type), DescribeWithNearest))];

        string DescribeWithNearest(IConfigurationSection setting, IEnumerable<string> known)
        {
            var isInSection = setting.Path == ConfigurationPath.Combine(section.Path, setting.Key);
            var nearest = Spelling.Nearest(setting.Key, isInSection ? known.Concat(others) : known);
            return $"{setting.Path} is not a setting (did you mean {nearest}?)";
        }
    }

    private static Type[] WithProviders(Type type) =>
        type.IsAssignableTo(typeof(MultiDcTopologyOptions)) ? [type, typeof(ProviderSettings)] : [type];

    private static string DescribeWithAllKnown(IConfigurationSection setting, IEnumerable<string> known)
    {
        // Only tests need the unsafe ones.
        string[] safe = [.. known.Where(static name => !name.StartsWith("Unsafe", StringComparison.Ordinal)).Order(StringComparer.Ordinal)];
        return $"{setting.Path} is not a setting (did you mean {Spelling.Nearest(setting.Key, safe)}?). "
            + $"Known settings: {string.Join(", ", safe)}";
    }

    /// <summary>Says that a section has a value of its own, which the binder ignores.</summary>
    public static string DescribeValue(IConfigurationSection section, Type type) =>
        $"{section.Path} must be a section with settings such as {section.Path}:{type.GetProperties()[0].Name}, and not a value";

    private static IConfigurationSection SettingsOf(IConfigurationSection section, Type type)
    {
        var own = section.GetChildren().Where(setting => Find(type, setting.Key) is not null);
        var values = own.SelectMany(static setting => setting.AsEnumerable());
        return new ConfigurationBuilder().AddInMemoryCollection(values).Build().GetSection(section.Path);
    }

    private static IEnumerable<string> Mistakes(IConfigurationSection setting, Type[] types, DescribeUnknown describe)
    {
        var property = types.Select(type => Find(type, setting.Key)).FirstOrDefault(static found => found is not null);
        if (property is null)
        {
            return [describe(setting, types.SelectMany(static type => type.GetProperties()).Select(static p => p.Name).Distinct())];
        }

        if (ElementOf(property.PropertyType) is not { } element)
        {
            return !HasSettings(property.PropertyType) ? []
                : !string.IsNullOrEmpty(setting.Value) ? [DescribeValue(setting, property.PropertyType)]
                : setting.GetChildren().SelectMany(each => Mistakes(each, [property.PropertyType], describe));
        }

        if (!string.IsNullOrEmpty(setting.Value))
        {
            return [element == typeof(string)
                ? $"{setting.Path} must be a list: write [ \"{setting.Value}\" ], or set {setting.Path}:0"
                : $"{setting.Path} must be a list of objects, not '{setting.Value}'"];
        }

        if (!HasSettings(element))
        {
            return [];
        }

        return setting.GetChildren().Any(each => IsPropertyOf(element, each))
            ? [$"{setting.Path} must be a list: put its object between [ and ]"]
            : setting.GetChildren().SelectMany(static each => each.GetChildren()).SelectMany(each => Mistakes(each, [element], describe));
    }

    // A list may also have names instead of numbers, and such a name may be that of a property. Then it has an object below it.
    private static bool IsPropertyOf(Type element, IConfigurationSection each) =>
        Find(element, each.Key) is { } property && (each.Value is not null || ElementOf(property.PropertyType) is not null);

    /// <summary>What the providers for Orleans and ASP.NET Core read from the section <c>MultiDc</c> themselves.</summary>
    private abstract class ProviderSettings
    {
        public abstract string Application { get; }

        /// <summary>The section of <c>UseMultiDcApplication</c>, which checks it.</summary>
        public abstract string Orleans { get; }
    }
}
